"""YAML means what kubectl sees in it: the values below are what kubectl printed."""

import random
from typing import Any

import pytest

from kcm_lite.api.codec.strictjson import MAX_REQUEST_BYTES
from kcm_lite.api.codec.yaml import LARGEST, ManifestError, dump, load_documents
from kcm_lite.api.codec.yamlreader import DEEPEST, allowed_copies


def read(text: str) -> Any:
    (document,) = load_documents(text)
    return document.raw


@pytest.mark.parametrize(
    ("text", "value"),
    [
        *[(word, True) for word in ("y", "Y", "yes", "Yes", "YES", "on", "On", "ON", "TRUE")],
        *[(word, False) for word in ("n", "N", "no", "No", "NO", "off", "Off", "OFF", "False")],
        *[(word, word) for word in ("yES", "oN", "nO", "oFF", "tRUE", "nan", "Inf", "=", "<<")],
        *[(word, None) for word in ("", "~", "null", "Null", "NULL", "!!null ~")],
        *[("0644", 420), ("0o17", 15), ("0O7", 7), ("0x1F", 31), ("0X1F", 31), ("0b11", 3)],
        *[("0B1", 1), ("-010", -8), ("+1", 1), ("1_000", 1000), ("0_9", 9), ("08", 8), ("1.", 1)],
        *[("1.20", 1.2), ("1e3", 1000), ("-0.0", 0), (".5", 0.5), ("+.5", 0.5), (".5_0", 0.5)],
        *[("._5", "._5"), (".5_", ".5_"), ("_1", "_1"), ("0x", "0x"), ("-", "-"), ("1e", "1e")],
        *[("1e999", "1e999"), ("9" * 2000, "9" * 2000), ("9" * 23, 1e23), ("1.2.3", "1.2.3")],
        *[("2026-01-01", "2026-01-01"), ("2026-01-01T00:00:00Z", "2026-01-01T00:00:00Z")],
        *[("12:30:45", "12:30:45"), ('"yes"', "yes"), ("'5'", "5"), ("!!str 5", "5"), ("! 5", "5")],
        *[('!!int "5"', 5), ("!!float 5", 5), ("!!binary aGk=", "hi"), ("yes # or no", True)],
    ],
)
def test_scalars(text: str, value: Any) -> None:
    found = read(f"a: [x]\nb: {text}\n")["b"] if text != "-" else read('b: "-"')["b"]
    assert (found, type(found)) == (value, type(value))


@pytest.mark.parametrize(
    ("text", "key"),
    [
        *[("yes", "true"), ("N", "false"), ("010", "8"), ("0x1F", "31"), ("-0", "0"), ("08", "8")],
        *[("1.20", "1.2"), ("1.5", "1.5"), ("1e3", "1000"), ("100000.0", "100000")],
        *[("1000000.0", "1e+06"), ("1234567.0", "1.234567e+06"), ("16777217.0", "1.6777216e+07")],
        *[("0.0001", "0.0001"), ("0.00001234", "1.234e-05"), ("9" * 23, "1e+23"), ("-0.0", "-0")],
        *[("+.INF", ".inf"), ("-.inf", "-.inf"), ("3.4e39", ".inf"), ("2001-01-01", "2001-01-01")],
        *[('"07"', "07"), ("'yes'", "yes"), ("!!str 5", "5"), ("&k on", "true"), ("name", "name")],
    ],
)
def test_keys_become_text(text: str, key: str) -> None:
    assert read(f"{text}: 1") == {key: 1}


def test_an_anchor_can_be_given_again() -> None:
    text = "one: &app web\ntwo: *app\nthree: &app [&app shop, *app]\nfour: *app\n"
    assert read(text) == {"one": "web", "two": "web", "three": ["shop", "shop"], "four": "shop"}


def test_a_merge_counts_where_it_stands() -> None:
    text = "a: &x {b: 1, c: 2}\nbefore: {<<: *x, c: 3}\nafter: {c: 3, <<: *x}\n"
    several = "several: {<<: [{a: 1}, {a: 2, b: 3}]}\n'<<': text"
    value = read(text + several)
    assert value["before"] == {"b": 1, "c": 3}
    assert value["after"] == {"b": 1, "c": 2}
    assert (value["several"], value["<<"]) == ({"a": 1, "b": 3}, "text")


def test_apostrophes_with_a_backslash() -> None:
    text = r"""
a: "it\'s \\' \" \u00e9"
b: 'C:\dir\'
c: {d: "\'", e: plain\'s}	# a tab before the comment
"""
    assert read(text) == {
        "a": "it's \\' \" \u00e9",
        "b": "C:\\dir\\",
        "c": {"d": "'", "e": r"plain\'s"},
    }
    with pytest.raises(ManifestError, match="line 2: found unknown escape character"):
        load_documents('a: "\\\'"\nb: "\\q"')


def test_aliases_that_grow_are_refused_at_once() -> None:
    lines = ["x0: &x0 {a: b, c: d}"]
    lines += [f"x{i}: &x{i} {{a: *x{i - 1}, c: *x{i - 1}}}" for i in range(1, 200)]
    with pytest.raises(ManifestError, match=r"line 9: too much alias expansion: .* limit is 99%"):
        load_documents("\n".join(lines))
    merged = [
        line.replace("a: *", "<<: [*").replace(", c:", ",").replace("}", "]}") for line in lines
    ]
    with pytest.raises(ManifestError, match="too much alias expansion"):
        load_documents("\n".join([lines[0], *merged[1:]]))
    assert len(read("a: &a {b: 1}\nc: [" + "*a, " * 5000 + "]")["c"]) == 5000
    assert allowed_copies(1000) == 0.99
    assert allowed_copies(10**9) == pytest.approx(0.1)


@pytest.mark.parametrize("form", ["{}{}", "[{}{}]", '{{"a": {}{}}}'])
def test_depth_has_a_limit(form: str) -> None:
    def nested(levels: int) -> str:
        return "k: 1\n---\n" + '{"a": ' * levels + "1" + "}" * levels

    assert len(load_documents(nested(DEEPEST))) == 2
    with pytest.raises(ManifestError, match=f"document 2, line 3: .* limit is {DEEPEST} levels"):
        load_documents(nested(DEEPEST + 1))
    with pytest.raises(ManifestError, match=f"document 1, line 1: .* limit is {DEEPEST} levels"):
        load_documents("a: " + "[" * DEEPEST + "]" * DEEPEST)


@pytest.mark.slow
def test_size_has_a_limit() -> None:
    large = f"kind: ConfigMap\ndata: {{a: {'x' * MAX_REQUEST_BYTES}}}"
    with pytest.raises(ManifestError, match=r"document 2, line 3: the object is .* is 3,145,728"):
        load_documents(f"a: 1\n---\n{large}")
    assert load_documents(large[: MAX_REQUEST_BYTES - 100] + "}")
    with pytest.raises(ManifestError, match="33,554,436 characters, but the limit is 33,554,432"):
        load_documents("a: " + "x" * LARGEST)


@pytest.mark.parametrize(
    ("text", "line", "template"),
    [
        ("a: 1\nb: {{ .Values.b }}\n", 2, "{{ .Values.b }}"),
        ("a: {{ .a }}-web\n", 1, "{{ .a }}"),
        ("{{- if .Values.b }}\nb: 1\n{{- end }}\n", 1, "{{- if .Values.b }}"),
        ("a:\n  {{- toYaml .b | indent 2 }}\nb: 1", 2, "{{- toYaml .b | indent 2 }}"),
        ("a:\n{% for x in y %}\n  - 1\n{% endfor %}", 2, "{% for x in y %}"),
    ],
)
def test_a_template_is_named_as_what_it_is(text: str, line: int, template: str) -> None:
    with pytest.raises(ManifestError) as caught:
        load_documents(f"k: 1\n---\n{text}")
    where = f"file: document 2, line {line + 2}: "
    assert str(caught.value).startswith(f"{where}{template} is a template: render it first")


def test_braces_in_a_text_are_not_blamed_for_another_error() -> None:
    with pytest.raises(ManifestError, match="line 4: did not find expected"):
        load_documents("a: |\n  {{ .x }}\nb: [\n")
    assert read("a: |\n  {{ .x }}\n") == {"a": "{{ .x }}\n"}


WORDS = "y n Y N yes no On OFF 0X1F 0O7 0B1 0_9 +1 010 1e3 .5 .inf -.INF .nan ~ null << 1_0 - ? :"


def test_texts_that_look_like_something_else_are_quoted() -> None:
    raw = {word: word for word in WORDS.split()}
    text = dump(raw)
    assert read(text) == raw
    plain = [line for line in text.splitlines() if not line.startswith(("'", '"'))]
    assert plain == []


@pytest.mark.slow
def test_whatever_is_typed_is_read_or_refused_with_its_place() -> None:
    rng = random.Random(0)
    sample = (
        "a: &p {q: 1, w: [yes, 'x']}\nb:\n  - *p\n  - \"it\\'s\"\n  - |\n    t\n---\n<<: {c: 1}\n"
    )
    for _ in range(2000):
        text = list(sample)
        for _ in range(rng.randint(1, 4)):
            at = rng.randrange(len(text))
            text[at : at + rng.randint(0, 2)] = rng.choice(
                " \t\n:-#&*!|>'\"{}[],?%@`\\~=<a1\r\0\ufeff"
            )
        try:
            found = load_documents("".join(text))
        except ManifestError as error:
            assert str(error).startswith("file: document ")
        else:
            assert [read(dump(document.raw)) for document in found] == [d.raw for d in found]


@pytest.mark.parametrize(
    ("style", "value"), [("|", "x\n"), (">", "x\n"), ("|+", "x\n"), ("|-", "x")]
)
def test_the_last_line_is_ended_as_kubectl_does(style, value):
    assert read(f"k: {style}\n  x") == read(f"k: {style}\n  x\n") == {"k": value}


@pytest.mark.parametrize(
    "joint", ["---\n\ufeff", "\ufeff---\n", "---\r\n\ufeff# c\r\n", "\ufeff---\n# c\n\ufeff"]
)
def test_each_document_can_have_a_byte_order_mark(joint):
    documents = load_documents(f"\ufeffa: 1\nb: 1\n{joint}a: 2\nb: 2\n")
    assert [d.raw for d in documents] == [{"a": 1, "b": 1}, {"a": 2, "b": 2}]


def nested_anchors(*levels):
    inner, lines = "x", []
    for i, count in enumerate(levels):
        lines.append(f"k{i}: &a{i} {'[' * count}{inner}{']' * count}\n")
        inner = f"*a{i}"
    return "".join(lines)


LONG = "x" * 100_000
TOO_LARGE = "the object is 4,1.* bytes"
EXPANSIONS = {
    "depth": (nested_anchors(100, 100, 100), "line 3: the document is nested too deeply"),
    "merges": ("a: " + "{<<: " * 2000 + "{}" + "}" * 2000, "nested too deeply"),
    "keys": ("{? " * 2000 + "a" + "}" * 2000, "nested too deeply"),
    "values": (f"a: [&a {LONG}{', *a' * 4000}]", "beyond the limit of 32 MB"),
    "in keys": (f"a: [&a {{? {LONG}: 1}}{', *a' * 4000}]", "beyond the limit of 32 MB"),
    "object": (f"kind: A\na: [&a {LONG}{', *a' * 40}]", TOO_LARGE),
    "item": (f"kind: List\nitems:\n- {{kind: A, a: [&a {LONG}{', *a' * 40}]}}", TOO_LARGE),
    "scenario": (f"a: &a {LONG}\nobjects:\n- {{kind: A, a: [{'*a, ' * 41}]}}", f"3: {TOO_LARGE}"),
}


@pytest.mark.parametrize("name", EXPANSIONS)
def test_the_limits_apply_after_aliases_are_expanded(name):
    text, message = EXPANSIONS[name]
    with pytest.raises(ManifestError, match=message):
        load_documents(text)


def test_aliases_can_reach_the_limits():
    assert read(nested_anchors(100, 100, DEEPEST - 201) + "b: &b [1]\nc: [[*b]]\n")["c"] == [[[1]]]
    assert len(read(f"kind: A\na: [&a {LONG}{', *a' * 30}]")["a"]) == 31
