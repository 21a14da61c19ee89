"""Programs written against a release find every name and argument that they know."""

from __future__ import annotations

import pytest

from kcm_book.releases.api import (
    RECORD,
    UNKNOWN,
    Entry,
    add_release,
    changed,
    incompatibilities,
    parameters_of,
    released_api,
    signature_of,
)

API = released_api()


@pytest.mark.parametrize("module", API)
def test_every_name_and_argument_of_a_module_still_works(module):
    assert incompatibilities(module, API[module]) == [], "make style gives the remedy"


def test_a_removed_name_or_a_changed_argument_or_type_is_noticed(monkeypatch):
    monkeypatch.delattr("kcm_lite.client.cache.Indexer.add")
    monkeypatch.setattr("kcm_lite.client.cache.Lister.list", lambda self, *, stale, **more: [])
    monkeypatch.delattr("kcm_lite.client.cache.key_of")
    monkeypatch.setattr("kcm_lite.client.cache.NAMESPACE_INDEX", 1)
    assert incompatibilities("kcm_lite.client.cache", API["kcm_lite.client.cache"]) == [
        "Indexer.add is gone",
        "Lister.list: positional arguments were ['self', 'namespace', 'selector'], are ['self']",
        "Lister.list: stale is required now",
        "NAMESPACE_INDEX: was value str, is value int",
        "key_of is gone",
    ]


def test_the_comparison_sees_what_breaks_a_program():
    then = "(a, *, b, c=, d=)"
    for compatible in then, "(a, e=, *, b=, c=, d=)", "(*args, **more)", UNKNOWN:
        assert changed(then, compatible) == []
    assert changed(then, "(e, a, *, b, c)") == [
        "d is gone",
        "positional arguments were ['a'], are ['e', 'a']",
        "e is required now",
        "c is required now",
    ]
    assert changed("(a, *more)", "(a, /)") == ["more took any number", "a is gone"]


def test_a_signature_keeps_the_kind_of_each_parameter():
    def function(a: int, /, b="x, y", *c, d, e=None, **f) -> None: ...

    assert signature_of(function) == "(a, /, b=, *c, d, e=, **f)"
    assert parameters_of(signature_of(function)) == [
        ("a", "POSITIONAL_ONLY", True),
        ("b", "POSITIONAL_OR_KEYWORD", False),
        ("c", "VAR_POSITIONAL", False),
        ("d", "KEYWORD_ONLY", True),
        ("e", "KEYWORD_ONLY", False),
        ("f", "VAR_KEYWORD", False),
    ]


def test_a_release_adds_its_new_lines_and_removes_none(tmp_path):
    path = tmp_path / "api.txt"
    path.write_text("# Commits: 111\nb\nb f function (x)\nb g function ()\n")
    api = {"b": {Entry("f", "function", "(x, y=)"), Entry("g", "function", "()")}, "a": set()}
    for _ in range(2):
        add_release("222", api, path)
        assert path.read_text().splitlines() == [
            "# Commits: 111 222",
            "a",
            "b",
            "b f function (x)",
            "b f function (x, y=)",
            "b g function ()",
        ]
    assert released_api(path) == {"a": set(), "b": {*api["b"], ("f", "function", "(x)")}}


def test_the_record_is_sorted_and_has_no_duplicates():
    lines = RECORD.read_text(encoding="utf-8").splitlines()[1:]
    assert lines == sorted(set(lines))
