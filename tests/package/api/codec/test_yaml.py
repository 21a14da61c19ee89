"""Manifests in and out."""

import io
import json
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kcm_lite.api.apps import ReplicaSet
from kcm_lite.api.codec.serial import DecodeError, decode
from kcm_lite.api.codec.yaml import ManifestError, dump, load_documents, read_path


def raws(text: str) -> list[Any]:
    return [document.raw for document in load_documents(text)]


def test_documents_know_where_they_are() -> None:
    text = "# only a comment\n---\n---\na: 1\n---\n\nb:\n  - c: 2\n"
    first, second = load_documents(text, "x.yaml")
    assert (first.index, first.line, first.raw) == (2, 4, {"a": 1})
    assert (second.index, second.line, second.raw) == (3, 7, {"b": [{"c": 2}]})
    assert second.where == "x.yaml: document 3, line 7"
    assert second.line_of("b[0].c") == 8
    assert second.line_of("b") == 7
    assert second.line_of("b[7].c") == 7
    assert second.line_of("nothing") == 7
    assert first.line_of("a.b.c") == 4


def test_lists_are_taken_apart() -> None:
    text = """
apiVersion: v1
kind: List
items:
- apiVersion: v1
  kind: Pod
  metadata: {name: a}
- apiVersion: apps/v1
  kind: ReplicaSetList
  items:
  - metadata:
      name: b
---
apiVersion: example.com/v1
kind: PlayList
songs: []
"""
    pod, rs, other = load_documents(text)
    assert pod.raw["metadata"] == {"name": "a"}
    assert (rs.raw["apiVersion"], rs.raw["kind"]) == ("apps/v1", "ReplicaSet")
    assert (rs.index, rs.line, rs.line_of("metadata.name")) == (1, 11, 12)
    assert decode(rs.raw, ReplicaSet).metadata.name == "b"
    assert other.raw["kind"] == "PlayList"  # a kind of that name, not a list of "Play"


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("a: 1\nb: 2\na: 3\n", 'document 1, line 3: key "a" occurs twice (first on line 1)'),
        (
            "x: 1\n---\ny:\n  z: 1\n  z: 2\n",
            'document 2, line 5: key "z" occurs twice (first on line 4)',
        ),
        ('{"a": 1,\n "a": 2}', 'document 1, line 2: key "a" occurs twice (first on line 1)'),
        ("a: b: c", "document 1, line 1: "),
        ("ok: 1\n---\na: [1\n", "document 2, line 4: "),
        ("a: 1\n\tb: 2\n", "document 1, line 2: "),
        ("a:\n\tb: 2\n", "line 2: found character that cannot start any token: a tab; indent with"),
        (
            "```yaml\na: 1\n```\n",
            'line 1: found character that cannot start any token: "`"; remove',
        ),
        (
            "a:\u200b1\nb: 2\n",
            "line 2: mapping values are not allowed in this context: this line or",
        ),
        ("é: 1\n```\n", 'line 2: found character that cannot start any token: "`"'),
        ("- a", "document 1, line 1: expected a map, got list"),
        ("a: 1\n---\n\ntext", "document 2, line 4: expected a map, got str"),
        ("[1]", "document 1, line 1: expected a map, got list"),
        ("kind: PodList\nitems:\n- x\n", "document 1, line 3: expected a map, got str"),
        ("a: 1\nb: \x01", "document 1, line 2: found a character that YAML does not allow"),
        ("a: \ud800", "document 1, line 1: found a character that YAML does not allow (#xd800)"),
        ("# x\n---\na: 1\n---\nb: \x01", "document 2, line 5: found a character that YAML"),
        ("a: 1\n---\nb: \x01", "document 2, line 3: found a character that YAML"),
        ("a: !!python/object/apply:os.getcwd []", "is not allowed"),
        ("a: !Ref x", 'tag "!Ref" is not allowed'),
        ("a: !!int x", '"x" is not a value of type int'),
        ("a: !!set {b}", "is not allowed"),
        ("a: .inf", 'document 1, line 1: JSON cannot represent the number ".inf"'),
        ("? [a]\n: 1", "expected a string as a key, found a list"),
        ("a: 1\n~: 1", "line 2: a key is null; quote it if it is a string"),
        ("yes: 1\n---\non: 1\ntrue: 2", 'document 2, line 4: key "true" occurs twice'),
        ("a: *nope", 'document 1, line 1: found undefined alias "nope"'),
        ("a: &x [*x]", 'document 1, line 1: anchor "x" contains itself'),
        ("a: {<<: b}", "line 1: << requires a map or a list of maps"),
        ("a: 1\n...\nb: 1", "line 3: did not find expected <document start>"),
        ("a: 1\n--- {b: 1}", 'document 2, line 2: only a comment can follow "---", found "{b: 1}"'),
        ("a: " + "[" * 5000, "document 1"),
        ('{"a":' * 5000, "document 1"),
        ("%YAML 1.1\n---\na: 1", "document 1, line 1: kubectl does not support directives"),
    ],
)
def test_what_cannot_be_read_is_refused_with_its_place(text: str, problem: str) -> None:
    with pytest.raises(ManifestError) as caught:
        load_documents(text, "web.yaml")
    assert str(caught.value).startswith("web.yaml: ")
    assert problem in str(caught.value)


def test_json_is_accepted_also_with_tabs_and_several_documents() -> None:
    first, second = load_documents('{\n\t"a": [1.5, null, "yes"]\n}\n\n{"b": {}}', "x.json")
    assert first.raw == {"a": [1.5, None, "yes"]}
    assert (second.index, second.line, second.line_of("b")) == (2, 5, 5)
    assert raws('{"kind": "PodList", "apiVersion": "v1", "items": [{}]}') == [
        {"apiVersion": "v1", "kind": "Pod"}
    ]
    assert raws("{a: 1}") == [{"a": 1}]  # flow style YAML begins like JSON


def test_paths(tmp_path: Path) -> None:
    (tmp_path / "b.yaml").write_text("b: 1")
    (tmp_path / "a.yml").write_text("\ufeffa: 1", encoding="utf-8")
    (tmp_path / "c.json").write_text('{"c": 1}')
    (tmp_path / "notes.txt").write_text("{")
    (tmp_path / "sub.yaml").mkdir()
    assert [d.raw for d in read_path(str(tmp_path))] == [{"a": 1}, {"b": 1}, {"c": 1}]
    (document,) = read_path(str(tmp_path / "b.yaml"))
    assert document.where == f"{tmp_path / 'b.yaml'}: document 1, line 1"
    (document,) = read_path("-", io.StringIO("x: 1"))
    assert (document.source, document.raw) == ("-", {"x": 1})


def test_paths_that_lead_nowhere(tmp_path: Path) -> None:
    with pytest.raises(ManifestError, match="No such file"):
        read_path(str(tmp_path / "absent.yaml"))
    with pytest.raises(ManifestError, match="no file named"):
        read_path(str(tmp_path))
    binary = tmp_path / "x.yaml"
    binary.write_bytes(b"a: \xff")
    with pytest.raises(ManifestError, match=r"line 1 has the byte 0xFF .* save the file as UTF-8"):
        read_path(str(binary))


def test_a_type_error_can_be_told_with_its_line() -> None:
    text = "apiVersion: apps/v1\nkind: ReplicaSet\nspec:\n  replicas: many\n"
    (document,) = load_documents(text)
    with pytest.raises(DecodeError) as caught:
        decode(document.raw)
    assert document.line_of(caught.value.path) == 4


texts = st.text(st.characters(codec="utf-8", exclude_categories=["Cs"]), max_size=12)
TRICKY = (
    "yes on N null ~ true 0X1F 0_9 .inf 1e3 0644 0x1 1_0 12:30:45 2026-01-01 "
    "- # & * ! | > % @ ` : ? = << .5 +1"
)
SPACED = ["", " ", "a: b", "a #b", " x", "x ", "x\n", "\nx", "a\n  b\n", "a\n\nb", "\t", "'", '"']
tricky = st.sampled_from([*TRICKY.split(), "---", "...", "a\\b", *SPACED])
whole = st.integers(-(2**63), 2**63 - 1)
scalars = st.none() | st.booleans() | whole | st.floats(-1e9, 1e9) | texts | tricky
values = st.recursive(
    scalars,
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(texts | tricky, inner, max_size=3),
    max_leaves=8,
)


@given(st.dictionaries(texts | tricky, values, max_size=4))
def test_what_is_written_reads_back(raw: dict[str, Any]) -> None:
    assert raws(dump(raw)) == [raw]


@given(st.dictionaries(texts, values, max_size=4))
def test_json_text_reads_back(raw: dict[str, Any]) -> None:
    assert raws(json.dumps(raw)) == [raw]


def test_objects_are_written_head_first() -> None:
    raw = {
        "apiVersion": "apps/v1",
        "kind": "ReplicaSet",
        "metadata": {"name": "web", "annotations": {"note": "two\nlines\n"}},
        "spec": {"replicas": 0},
    }
    text = dump(decode(raw), raw)
    assert text.startswith("apiVersion: apps/v1\nkind: ReplicaSet\nmetadata:\n  name: web\n")
    assert "    note: |\n      two\n      lines\n" in text
    written, same = raws(text)
    assert same == raw
    assert written == {**raw, "status": {"replicas": 0}}


def test_yaml_is_imported_only_when_it_is_used() -> None:
    code = (
        "import sys, kcm_lite.api.codec.yaml as y; assert 'yaml' not in sys.modules;"
        "y.load_documents('{}'); assert 'yaml' not in sys.modules;"
        "y.load_documents('a: 1'); assert 'yaml' in sys.modules"
    )
    subprocess.run([sys.executable, "-c", code], check=True)


@pytest.mark.parametrize(
    "text", ["kind: List\nitems:\n", "kind: List", "kind: PodList\nitems: null"]
)
def test_a_list_of_nothing_is_nothing(text: str) -> None:
    assert load_documents(text) == []


@pytest.mark.parametrize("errors", ["surrogateescape", "strict"])
def test_standard_input_that_is_no_text(errors: str) -> None:
    stdin = io.TextIOWrapper(io.BytesIO(b"kind: \xff"), "utf-8", errors=errors)
    with pytest.raises(
        ManifestError, match=r"^-: not UTF-8 text: line 1 has the byte 0xFF \(byte 6\)"
    ):
        read_path("-", stdin)


def test_standard_input_that_is_closed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sys.stdin", None)
    assert read_path("-") == []


def test_files_joined_into_one_keep_their_byte_order_marks() -> None:
    assert raws("\ufeffa: 1 --- x\n\ufeff---\nb: 1\n---\n\ufeffc: 1\n") == [
        {"a": "1 --- x"},
        {"b": 1},
        {"c": 1},
    ]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be"])
def test_encodings(tmp_path: Path, encoding: str) -> None:
    (tmp_path / "a.yaml").write_bytes("a: é\r\nb: ✅\r\n".encode(encoding))
    (document,) = read_path(str(tmp_path / "a.yaml"))
    assert document.raw == {"a": "é", "b": "✅"}
    stdin = io.TextIOWrapper(io.BytesIO("a: é".encode(encoding)), "cp1252")
    assert [d.raw for d in read_path("-", stdin)] == [{"a": "é"}]


def test_an_encoding_that_is_not_read_is_named_with_its_place(tmp_path: Path) -> None:
    (tmp_path / "a.yaml").write_bytes(b"a: 1\nb: caf\xe9\n")
    with pytest.raises(ManifestError, match=r"line 2 has the byte 0xE9 \(byte 11\); save the file"):
        read_path(str(tmp_path / "a.yaml"))


def test_lines_can_end_as_on_an_old_mac(tmp_path: Path) -> None:
    (tmp_path / "a.yaml").write_bytes(b"# comment\ra: 1\rb: 2\r")
    assert [d.raw for d in read_path(str(tmp_path / "a.yaml"))] == [{"a": 1, "b": 2}]


def test_a_plain_scalar_in_a_flow_collection_can_end_with_a_colon() -> None:
    text = 'apiVersion: v1\nkind: X\na: [--bind=::, é:, "\\ue000", b:]\nm: {k: v:}'
    (raw,) = raws(text)
    assert (raw["a"], raw["m"]) == (["--bind=::", "é:", "\ue000", "b:"], {"k": "v:"})
