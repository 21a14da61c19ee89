"""CEL validation rules give the real server's results, or are announced as skipped."""

import re
import sys

import pytest

from kcm_lite.api.custom.cel import compiler
from kcm_lite.api.custom.definition import skipped_checks
from kcm_lite.api.errors import Invalid
from kcm_lite.api.kinds.notices import CheckSkippedWarning
from kcm_lite.sim.cluster import Cluster
from kcm_lite.testing.served import served
from tests.fidelity.apiserver.client import Client
from tests.fidelity.apiserver.custom import (
    ANYTHING,
    INTEGER,
    NUMBER,
    STATUS,
    STRING,
    array,
    error_fields,
    fields,
    install,
    mismatches,
    outcome,
    try_create,
)
from tests.support.extras import needs_cel
from tests.support.manifests import crd, widget
from tests.support.serve import MERGE, collection_of

pytestmark = [pytest.mark.slow, needs_cel]

SHORT = STRING | {"maxLength": 64}
AB = fields(a=INTEGER, b=INTEGER)
NAMED = fields(name=SHORT, n=INTEGER) | {"required": ["name"]}
FEW = {"maxItems": 8}
TIME, DURATION = (STRING | {"format": name} for name in ("date-time", "duration"))


def ruled(schema, rule, **more):
    return schema | {"x-kubernetes-validations": [{"rule": rule, **more}]}


def without_values(response):
    """Kubernetes 1.34 names the type of a value that breaks a rule, and 1.36 shows the value."""
    status, warnings, body = outcome(response)
    if status == 422:
        shown = r'^(Invalid|Duplicate) value(: ("[^"]*"|[0-9]+)(?=:|$))?'
        body = [(field, reason, re.sub(shown, "", message)) for field, reason, message in body]
    return status, warnings, body


# A schema with a rule, and values for it.
RULES = [
    (ruled(AB, "self.a <= self.b"), [{"a": 1, "b": 2}, {"a": 2, "b": 1}, {"a": 1}, {"a": "x"}]),
    (ruled(AB, "self.a / self.b > 0", message=" no "), [{"a": 1, "b": 0}, {"a": 0, "b": 1}]),
    (ruled(INTEGER, "self > 1.5", messageExpression="'got %d'.format([self])"), [1, 2]),
    (ruled(AB, "false", messageExpression="'a=%d'.format([self.a])", message="m"), [{"a": 1}, {}]),
    *(
        (ruled(schema, "false", reason=f"FieldValue{reason}", **more), [value])
        for reason in ("Forbidden", "Required", "Duplicate", "Invalid")
        for schema, value, more in ((AB, {}, {"fieldPath": ".a"}), (STRING, "a", {}))
    ),
    (
        ruled(
            fields(m={"type": "object", "additionalProperties": ruled(INTEGER, "self > 0")}),
            "self.m.all(k, v, k != 'a.b')",
            fieldPath=".m['a.b']",
        ),
        [{"m": {"a.b": 1}}, {"m": {"c": 0}}, {"m": {"c": 1}}],
    ),
    (
        ruled(
            fields(**{"namespace": INTEGER, "a-b.c/d__e": INTEGER}),
            "self.__namespace__ + self.namespace"
            " == self.a__dash__b__dot__c__slash__d__underscores__e",
        ),
        [{"namespace": 1, "a-b.c/d__e": n} for n in (1, 2)],
    ),
    (ruled(fields(a=STRING | {"nullable": True}), "has(self.a)"), [{"a": None}, {"a": ""}]),
    (ruled(fields(a=INTEGER | {"default": 1}), "self.a == 1"), [{}, {"a": 2}]),
    (ruled(NUMBER, "self / 2.0 == 0.5"), [1, 2]),
    (ruled(AB, "self.?a.orValue(0) == 0"), [{}, {"a": 1}]),
    (ruled({"x-kubernetes-int-or-string": True}, "self < 5"), [1, 9, "a"]),
    (ruled(STRING | {"format": "byte"}, "size(self) == 3"), ["YQBh", "Yg=="]),
    (ruled(STRING | {"format": "date"}, "self.getFullYear() > 2000"), ["2001-01-01", "1999-01-01"]),
    (ruled(array(DURATION) | FEW, "self.all(d, d < duration('25h'))"), [["1 day"], ["1s", "2d"]]),
    (
        ruled(
            fields(a=TIME, b=TIME, d=DURATION), "self.a + self.?d.orValue(duration('0s')) < self.b"
        ),
        [
            {"a": "2026-01-01T10:00:00+02:00", "b": "2026-01-01T09:00:00Z"} | more
            for more in ({}, {"d": "2h"})
        ],
    ),
    (
        ruled(array(NAMED) | FEW, "self.filter(x, has(x.n)).all(x, self.exists_one(y, y == x))"),
        [[{"name": "a"}] * 2, [{"name": "a", "n": 1}] * 2],
    ),
    (array(ruled(SHORT, "size(self) == 1")) | FEW, [["é", "ab"]]),
    *(
        (
            ruled(fields(a=array(INTEGER, "set") | FEW, b=array(INTEGER, "set") | FEW), rule),
            [{"a": [1, 2], "b": b} for b in ([2, 1], [1, 3])],
        )
        for rule in ("self.a == self.b", "self.a != self.b", "size(self.a + self.b) == 2")
    ),
    (ruled(array(INTEGER) | FEW, "self[1] == 1"), [[1], [0, 1]]),
    (
        ruled(
            ANYTHING | {"x-kubernetes-embedded-resource": True}, "self.metadata.name == self.kind"
        ),
        [{"apiVersion": "v1", "kind": "a", "metadata": {"name": name}} for name in "ab"],
    ),
]

URL = "url('https://u@[::1]:80/a b?k=1&k=2&e=')"
# Expressions, each of which is true or false.
EXPRESSIONS = [
    *("[1, 2].isSorted()", "[2, 1].isSorted()", "[1, 2].sum() == 3", "[0.5].sum() == 0.5"),
    *("[2, 1].min() == 1 && [2, 1].max() == 2", "[1, 2, 1].lastIndexOf(1) == 2"),
    *("[1].indexOf(2) == -1", "'éa'.indexOf('a') == 1", "'aa'.indexOf('a', 1) == 1"),
    *("'a12b3'.find('[0-9]+') == '12'", "'a12b3'.findAll('[0-9]', 2) == ['1', '2']"),
    *("'a'.find('b') == ''", "'a1 b2'.findAll('([a-z])[0-9]') == ['a1', 'b2']"),
    *("'A,b'.lowerAscii().split(',') == ['a', 'b']", "sets.contains([1, 2], [1])"),
    *("'ab'.substring(1) == 'b'", "[1].transformList(i, v, v + i) == [1]"),
    *(f"isURL('{text}')" for text in ("https://a/b", "/a", "a", "https://a:b")),
    f"{URL}.getHost() == '[::1]:80' && {URL}.getHostname() == '::1' && {URL}.getPort() == '80'",
    f"{URL}.getEscapedPath() == '/a%20b' && {URL}.getScheme() == 'https'",
    f"{URL}.getQuery() == {{'k': ['1', '2'], 'e': ['']}}",
    *(f"isIP('{text}')" for text in ("1.2.3.4", "01.2.3.4", "::1", "::ffff:1.2.3.4", "fe80::1%a")),
    *(f"isCIDR('{text}')" for text in ("10.0.0.1/8", "10.0.0.0", "10.0.0.0/08", "::/129")),
    *(
        f"ip('{text}').is{kind}()"
        for text in ("0.0.0.0", "::1", "224.0.0.1", "ff02::1", "169.254.0.1", "10.0.0.1")
        for kind in (
            "Unspecified",
            "Loopback",
            "LinkLocalMulticast",
            "LinkLocalUnicast",
            "GlobalUnicast",
        )
    ),
    *("ip('::1').family() == 6", "ip.isCanonical('::A')", "string(ip('0::A')) == '::a'"),
    *("cidr('10.0.0.0/8').containsIP('10.1.1.1')", "cidr('10.0.0.0/8').containsIP(ip('::1'))"),
    *("cidr('10.0.0.0/8').containsCIDR('10.0.0.0/7')", "cidr('::/0').containsCIDR(cidr('::/8'))"),
    "cidr('10.0.0.1/8').masked() == cidr('10.0.0.0/8') && cidr('::1/8').ip() == ip('::1')",
    "string(cidr('10.0.0.1/8').masked()) == '10.0.0.0/8' && cidr('::/8').prefixLength() == 8",
    *("isQuantity('1Gi')", "isQuantity('1GB')", "quantity('1k') == quantity('1000')"),
    *("quantity('1Gi').isGreaterThan(quantity('1G'))", "sign(quantity('-1m')) == -1"),
    *("quantity('1k').add(1).sub(quantity('2')).asInteger() == 999", "quantity('1m').isInteger()"),
    *("quantity('500m').asApproximateFloat() == 0.5", "quantity('1').compareTo(quantity('2')) < 0"),
    *("isSemver('1.2')", "isSemver('v01.2', true)", "semver('1.2.3-a+b').minor() == 2"),
    "semver('1.0.0-rc.2').isLessThan(semver('1.0.0-rc.10'))",
    "semver('1.0.0').isLessThan(semver('1.0.0-rc'))",
    *(f"format.dns1123Label().validate('{text}').hasValue()" for text in ("a", "A")),
    *("format.named('x').hasValue()", "format.named('uuid').value().validate('a').hasValue()"),
]

LONG = array(STRING)
# Schemas with rules that a CRD may not have, or only just.
DEFINITIONS = [
    *(ruled(AB, rule) for rule in (" ", "self.a >\n0", "self.a > 0")),
    *(ruled(AB, "true", **{key: " "}) for key in ("message", "messageExpression", "reason")),
    *(ruled(AB, "true", message="a\nb"), ruled(AB, "true", fieldPath=".c")),
    ruled(AB, "true", optionalOldSelf=True),
    *(array(ruled(NAMED, "self == oldSelf"), *kind) | FEW for kind in ((), ("map", "name"))),
    ruled(INTEGER | {"default": 0}, "self > 0"),
    ruled(LONG, "self.all(x, x.contains('a string'))"),
    ruled(array(SHORT) | FEW, "self.all(x, x.contains('a string'))"),
    ruled(array(INTEGER), "self.all(x, x == 5)"),
    ruled(array(NAMED), "self.all(x, self.exists_one(y, x.name == y.name))"),
    ruled(array(NAMED) | {"maxItems": 1000}, "self.all(x, self.exists_one(y, x.name == y.name))"),
    ruled(array(SHORT), "self.all(x, x.matches('^[a-z]+$'))"),
    array(ruled(STRING, "self.matches('^[a-z]+$')")) | {"maxItems": 20},
    array(ruled(array(INTEGER) | FEW, "self.all(x, x == 5)")),
]
NOT_COMPILED = [
    *("self.a +", "self.c > 0", "has(self.c)", "self.?c.hasValue()", "self.a.b > 0", "self.a"),
    *("self.l.all(x, x.z > 0)", "self.l.filter(x, true)[0].z > 0", "other > 0", "f(self.a)", "1"),
    *("self.a == 'a'", "self.a == 1.0", "self.l[0].name.matches('(')"),
]
TYPED = fields(
    i=INTEGER, s=SHORT, u=STRING, l=array(SHORT) | FEW, long=LONG, o=AB, p=NAMED, t=TIME, d=DURATION
)
WELL_TYPED = [
    *("quantity(self.s) == quantity('1')", "string(ip(self.s)) == 'a'", "self.l.min() == 'a'"),
    *("{'a': self.s, 'b': 'c'}.size() == 2", "[self.d].sum() > self.d", "[self.t].isSorted()"),
    *("cidr('::/0').ip() == ip(self.s)", "quantity('1').add(1).isInteger()", "{}.size() == 0"),
    *("self.i > 1.5", "self.o != null", "self.o == oldSelf.o", "self.l.indexOf('a') == 1"),
    *("self.t + self.d > self.t", "self.?l[0].orValue('') == 'a'", "string(self.i) == self.s"),
    *("self.s.split(',').all(x, x.matches('a'))", "self.l.join(',').contains('a')"),
    *("'%s %d'.format([self.s, self.i]) == ''", "(has(self.s) ? self.s : 'a').matches('a')"),
    *("self.?o.a.optMap(x, x + 1).hasValue()", "self.?p.value().name.contains(self.u)"),
]
REJECTED = [
    *("quantity(self.s) > quantity('1')", "quantity(self.s) == 1", "ip(self.s) != '::1'"),
    *("size(url(self.s)) > 0", "quantity('1') + quantity('1') == quantity('2')"),
    *("self.l.sum() == 'a'", "[self.o].isSorted()", "self.l.indexOf(1) == 0"),
    *("{'a': 1, 'b': 'c'}.size() == 2", "{'a': 1, 2: 1}.size() == 2"),
    *("self.l.contains('a')", "self.s.startsWith(1)", "size(self.i) > 0", "!self.s", "self.l.a"),
    *(
        "self.i in self.l",
        "self.s != null",
        "self.o == self.p",
        "self.l.all(x, x)",
        "self.s.trim()",
    ),
    *("self.o.all(x, true)", "self.s.hasValue()", "self.?s == 'a'", "self.s in ['a', 1]"),
    *("self.d > duration('1d')", "self.t > timestamp('1')", "base64.encode(b'a') == ''"),
    # These cost too much.
    *("'a' + string(self.i) == ''", "self.?s.orValue('').matches('a')", "self.long.isSorted()"),
    *("self.long.join(',') == ''", "sets.contains(self.long, self.long)"),
]


def test_rules(both, namespace):
    install(both, crd(namespace, fields(**{f"f{i}": row[0] for i, row in enumerate(RULES)})))
    cases = [(f"f{i}", row[0], value) for i, row in enumerate(RULES) for value in row[1]]

    def compare(name, schema, value):
        try_create(both, namespace, widget(namespace, **{name: value}), without_values)

    assert not (found := mismatches(cases, compare)), found


def test_functions(both, namespace):
    # With its negation, an expression fails exactly once unless it is skipped.
    rules = [{"rule": rule} for text in EXPRESSIONS for rule in (text, f"!({text})")]
    install(both, crd(namespace, fields(f=INTEGER | {"x-kubernetes-validations": rules})))
    path = collection_of(widget(namespace), namespace)
    ours, real = (client.request("POST", path, widget(namespace, f=1)) for client in both)
    assert set(without_values(ours)[2]) == set(without_values(real)[2])
    assert len(outcome(ours)[2]) == len(EXPRESSIONS)


def test_definitions(both, namespace):
    def compare(schema):
        try_create(both, namespace, crd(namespace, fields(f=schema)), without_values)

    assert not (found := mismatches(zip(DEFINITIONS), compare)), found


def test_expressions_that_do_not_compile(both, namespace):
    def compare(schema):
        definition = crd(namespace, schema)
        assert try_create(both, namespace, definition, error_fields).status == 422

    schema = fields(a=INTEGER, l=array(NAMED) | FEW)
    schemas = [ruled(schema, rule) for rule in (*NOT_COMPILED, "has(self.metadata.labels)")]
    schemas += [ruled(schema, "true", messageExpression=text) for text in ("self.a", "self.c")]
    assert not (found := mismatches(zip(schemas), compare)), found


def test_transition_rules(both, namespace):
    spec = fields(
        fixed=ruled(STRING, "self == oldSelf", message="is immutable"),
        tags=ruled(array(SHORT, "set") | FEW, "self == oldSelf"),
        keyed=array(ruled(NAMED, "self.n >= oldSelf.n"), "map", "name") | FEW,
        first=ruled(INTEGER, "oldSelf.hasValue() || self == 0", optionalOldSelf=True),
    )
    status = fields(n=ruled(INTEGER, "self > 0"))
    root = ruled(fields(spec=spec, status=status), "self.metadata.name.startsWith('a')")
    install(both, crd(namespace, root, subresources=STATUS))
    rejected = try_create(
        both, namespace, widget(namespace, "b", spec={"first": 1}), without_values
    )
    assert "<nil>: Invalid value: failed rule" in rejected.json()["message"]
    assert "spec.first: Invalid value: 1: failed rule" in rejected.json()["message"]
    a, b = {"name": "a", "n": 1}, {"name": "b", "n": 0}
    spec = {"fixed": "a", "tags": ["a", "b"], "keyed": [a], "first": 0}
    path = install(both, widget(namespace, spec=spec), namespace)
    for patch, code in (
        ({"fixed": "b"}, 422),
        ({"tags": ["a", "c"]}, 422),
        ({"keyed": [b, a | {"n": 0}]}, 422),
        ({"tags": ["b", "a"], "keyed": [b, a], "first": 1, "fixed": None}, 200),
    ):
        assert (
            both.compare("PATCH", path, {"spec": patch}, MERGE, view=without_values).status == code
        )
    patch = {"status": {"n": 0}}
    assert both.compare("PATCH", f"{path}/status", patch, MERGE, view=without_values).status == 422


def test_a_new_rule_only_warns_about_unchanged_values(api, namespace):
    definition = api.create(crd(namespace, fields(a=array(INTEGER), b=INTEGER)))
    path = api.create(widget(namespace, a=[0]), namespace)
    stricter = fields(a=array(ruled(INTEGER, "self > 0")), b=INTEGER | {"default": 1})
    api.request("PATCH", definition, crd(namespace, stricter), MERGE)
    api.wait_for(path, lambda response: "b" in response.json())
    response = api.request("PATCH", path, {"b": 2}, MERGE)
    assert response.status == 200
    assert re.search(
        r"a\[0\]: Invalid value: .*: failed rule: self > 0", response.headers["Warning"]
    )
    assert api.request("PATCH", path, {"a": [0, 1]}, MERGE).status == 422


def test_a_rule_that_the_library_cannot_evaluate_is_announced():
    pairs = ruled(array(INTEGER) | {"maxItems": 200}, "self.all(x, self.all(y, x == y))")
    schema = fields(pairs=pairs, text=ruled(STRING, "size(self) == 3"))
    obj = widget("a", pairs=[1] * 200, text="a\0b")
    with pytest.warns(UserWarning, match="skipped"), served(controllers="-*", nodes=0) as cluster:
        api = Client(cluster.kubeconfig)
        api.create(crd("a", schema))
        status, warnings, _ = outcome(api.request("POST", collection_of(obj), obj))
    assert status == 201
    assert ["skipped the CEL rule" in text for text in warnings] == [True, True]


def test_rules_are_announced_as_skipped_without_the_library(monkeypatch):
    monkeypatch.setattr("kcm_lite.api.custom.cel.is_installed", lambda: False)
    schema, cluster = fields(f=ruled(INTEGER, "self > 0")), Cluster()
    for manifest in (crd("a", schema), widget("a", f=0)):
        with pytest.warns(CheckSkippedWarning, match=r"pip install .*\[cel\]"):
            cluster.apply(manifest)
    assert len(skipped_checks(schema)) == 1
    assert not skipped_checks(AB)


def test_the_arguments_of_functions_are_only_partly_checked(both, namespace):
    definition = crd(namespace, fields(f=ruled(INTEGER, "url('https://a').major() == 1")))
    path = f"{collection_of(definition)}?dryRun=All"
    assert [client.request("POST", path, definition).status for client in both] == [201, 422]


def test_operand_types_and_computed_sizes(both, namespace):
    def compare(rule, status):
        definition = crd(namespace, fields(f=ruled(TYPED, rule)))
        assert try_create(both, namespace, definition, error_fields).status == status

    cases = [*((rule, 201) for rule in WELL_TYPED), *((rule, 422) for rule in REJECTED)]
    assert not (found := mismatches(cases, compare)), found


@pytest.mark.parametrize(
    ("rule", "schema", "small", "large"),
    [
        ("self.replace('a', self).size() < 9", STRING, "aaa", "a" * 20_000),
        ("self.all(x, x + 1 in self)", array(INTEGER) | {"maxItems": 3000}, [1], [1] * 2500),
    ],
    ids=["replace", "in"],
)
def test_a_rule_that_may_exceed_the_cost_limit_is_announced(rule, schema, small, large):
    cluster = Cluster()
    cluster.apply(crd("a", fields(f=ruled(schema, rule))))
    with pytest.raises(Invalid, match="failed rule"):
        cluster.apply(widget("a", f=small))
    with pytest.warns(CheckSkippedWarning, match="cost limit may reject it"):
        cluster.apply(widget("a", f=large))


def test_rules_are_announced_as_skipped_if_the_library_does_not_load(monkeypatch):
    monkeypatch.setitem(sys.modules, "cel_expr_python.cel", None)
    compiler.environment.cache_clear()
    cluster = Cluster()
    for manifest in (crd("a", fields(f=ruled(INTEGER, "self > 404"))), widget("a", f=0)):
        with pytest.warns(CheckSkippedWarning, match="cannot be imported"):
            cluster.apply(manifest)
