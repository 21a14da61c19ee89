"""The CEL expressions of webhooks and admission policies must compile."""

import pytest

from kcm_lite.api.custom import cel
from kcm_lite.api.kinds.notices import collect
from kcm_lite.api.validation.builtin.untyped import validate_stored
from tests.fidelity.apiserver.custom import error_fields, mismatches, outcome, try_create
from tests.support.extras import needs_cel
from tests.support.manifests import manifest

pytestmark = [pytest.mark.slow, needs_cel]

ADMISSION = "admissionregistration.k8s.io/v1"
RULE = {"apiGroups": ["none"], "apiVersions": ["v1"], "resources": ["x"], "operations": ["CREATE"]}
VALID = [
    "object.metadata.name != 'skip' && oldObject == null",
    "request.dryRun",
    "!('system:nodes' in request.userInfo.groups)",
    "namespaceObject.metadata.labels[?'a'].orValue('') == 'b'",
    "object.?spec.?replicas.optMap(n, n > 1).orValue(false) == true",
    "authorizer.group('').resource('pods').namespace('a').name('b').check('get').allowed()",
    "authorizer.requestResource.subresource('s').labelSelector('a').check('x').reason() == ''",
    "authorizer.serviceAccount('a', 'b').path('/x').check('get').errored()",
    "quantity(object.a).isLessThan(quantity('1Gi')) && url(object.b).getHost() == ''",
    "object.a.all(k, v, sets.contains([k], [v])) && [1].first().hasValue()",
    "type(object.a) == google.protobuf.Timestamp || type(object.a) == map",
    "'%s'.format([object.a]) == strings.quote('a')",
]
INVALID = [
    "1 +",
    "... [] x",
    "self.a == 1",
    "params.a == 1",
    "variables.a",
    "nope(1)",
    "has(object)",
]


def webhooks(*conditions, kind="ValidatingWebhookConfiguration"):
    hook = {
        "name": "a.example.com",
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
        "clientConfig": {"service": {"namespace": "default", "name": "none"}},
        "matchConditions": [{"name": name, "expression": source} for name, source in conditions],
    }
    return manifest(ADMISSION, kind, "a", webhooks=[hook])


def policy(kind="ValidatingAdmissionPolicy", **spec):
    return manifest(
        ADMISSION, kind, "a", spec={"matchConstraints": {"resourceRules": [RULE]}} | spec
    )


@pytest.mark.parametrize("phase", ["Validating", "Mutating"])
def test_match_conditions_must_compile(api, phase):
    path = f"/apis/{ADMISSION}/{phase.lower()}webhookconfigurations?dryRun=All"
    for source in VALID + INVALID:
        obj = webhooks(("a", source), kind=f"{phase}WebhookConfiguration")
        response = api.request("POST", path, obj)
        assert response.status == (201 if source in VALID else 422), response.text
        assert ("compilation failed" in response.text) == (source in INVALID)


def test_match_conditions_have_unique_names_and_boolean_results(both, namespace):
    cases = [
        [("a", "true"), ("a", "true")],
        [("a b", "true")],
        [("", "true")],
        [("a", " ")],
        [("a", " 1 + 1 ")],
        [(f"c{i}", "true") for i in range(65)],
    ]
    assert not mismatches(cases, lambda *c: try_create(both, namespace, webhooks(*c), outcome))


def test_the_expressions_of_a_policy_must_compile(both, namespace):
    def validation(source, **more):
        return {"validations": [{"expression": source, **more}]}

    cases = [
        *map(validation, VALID + INVALID),
        validation("variables.a == true")
        | {"variables": [{"name": "a", "expression": "params.a == 1"}]},
        validation("object.spec.paused"),
        validation("variables.a == true")
        | {"variables": [{"name": "a", "expression": "params.a == 1"}]}
        | {"paramKind": {"apiVersion": "v1", "kind": "ConfigMap"}},
        validation("true", messageExpression="'a' + object.b"),
        validation("true", messageExpression="1"),
        validation("true", messageExpression="authorizer.path('/').check('get').reason()"),
        validation("true") | {"matchConditions": [{"name": "a", "expression": "1 +"}]},
        {"auditAnnotations": [{"key": "a", "valueExpression": "null"}]},
        {"auditAnnotations": [{"key": "a", "valueExpression": "'a"}]},
    ]
    assert not mismatches(
        zip(cases), lambda spec: try_create(both, namespace, policy(**spec), error_fields)
    )


@pytest.mark.parametrize(
    ("key", "source", "valid"),
    [
        ("applyConfiguration", "Object{spec: Object.spec{?replicas: object.?a}}", True),
        ("jsonPatch", "[JSONPatch{op: 'add', path: '/' + jsonpatch.escapeKey('a/b')}]", True),
        ("applyConfiguration", "Object{spec: ", False),
    ],
)
def test_mutations_must_compile(key, source, valid):
    """The real server in these tests is too old to serve the kind."""
    mutation = {"patchType": "JSONPatch", key: {"expression": source}}
    assert (
        validate_stored(
            policy("MutatingAdmissionPolicy", mutations=[mutation], reinvocationPolicy="Never")
        )
        == []
    ) == valid


@pytest.mark.parametrize("installed", [True, False])
def test_an_expression_that_cannot_be_checked_is_accepted_with_a_warning(monkeypatch, installed):
    monkeypatch.setattr(cel, "is_installed", lambda: installed)
    with collect() as notices:
        assert validate_stored(webhooks(("a", "(" * 40 + "true" + ")" * 40))) == []
    [warning] = notices.skipped
    assert ("recursion limit" if installed else "cel-expr-python is not installed") in warning
