"""Programs written against a release find every name and argument that they know."""

from __future__ import annotations

from importlib import import_module

import pytest

from tests.released import (
    RECORD,
    UNKNOWN,
    Entry,
    add_release,
    describe,
    parameters_of,
    released_api,
    signature_of,
)

API = released_api()

VARIABLE = ("VAR_POSITIONAL", "VAR_KEYWORD")
READ_ALIKE = {
    ("tuple", "list"),
    ("dict", "Strategies"),
    ("Look", "OutputStyle"),  # renamed
    ("Answer", "Response"),  # renamed
    ("Questions", "WhatIf"),  # renamed
}
"""Types of constants, then and now, that programs read in the same way."""


def changed(old_signature: str, new_signature: str) -> list[str]:
    """Return the reasons why a call that was valid is invalid today."""
    if UNKNOWN in (old_signature, new_signature):
        return []
    then, now = parameters_of(old_signature), parameters_of(new_signature)
    kinds = {kind for _, kind, _ in now}
    names = {name for name, kind, _ in now if kind not in (*VARIABLE, "POSITIONAL_ONLY")}
    out = [f"{name} took any number" for name, kind, _ in then if kind in {*VARIABLE} - kinds]
    if "VAR_KEYWORD" not in kinds:
        named = [
            name for name, kind, _ in then if kind in ("POSITIONAL_OR_KEYWORD", "KEYWORD_ONLY")
        ]
        out += [f"{name} is gone" for name in named if name not in names]
    before, today = (
        [n for n, kind, _ in which if kind[:10] == "POSITIONAL"] for which in (then, now)
    )
    if before != today[: len(before)] and "VAR_POSITIONAL" not in kinds:
        out.append(f"positional arguments were {before}, are {today}")
    needed = {name for name, _, required in then if required}
    return out + [
        f"{name} is required now" for name, _, required in now if required and name not in needed
    ]


def inherited(module, name):
    """Return the entry of a method that has moved to a base class, if there is one."""
    owner, _, method = name.partition(".")
    function = getattr(getattr(module, owner, None), method, None)
    return Entry(name, "method", signature_of(function)) if callable(function) else None


def incompatibilities(path: str) -> list[str]:
    """Return what has changed for the programs that use a module."""
    module = import_module(path)
    current = {
        entry.name: entry
        for name in {entry.name for entry in API[path] if entry.kind != "method"}
        if hasattr(module, name)
        for entry in describe(name, getattr(module, name))
    }
    found = set()
    for then in API[path] - {*current.values()}:
        now = current.get(then.name) or inherited(module, then.name)
        if now is None:
            found.add(f"{then.name} is gone")
        elif then.kind == now.kind != "value":
            found |= {f"{then.name}: {text}" for text in changed(then.signature, now.signature)}
        elif (then.signature, now.signature) not in READ_ALIKE:
            found.add(f"{then.name}: was {' '.join(then[1:])}, is {' '.join(now[1:])}")
    return sorted(found)


@pytest.mark.parametrize("module", API)
def test_every_name_and_argument_of_a_module_still_works(module):
    assert incompatibilities(module) == []


def test_a_removed_name_or_a_changed_argument_or_type_is_noticed(monkeypatch):
    monkeypatch.delattr("kcm_lite.client.cache.Indexer.add")
    monkeypatch.setattr("kcm_lite.client.cache.Lister.list", lambda self, *, stale, **more: [])
    monkeypatch.delattr("kcm_lite.client.cache.key_of")
    monkeypatch.setattr("kcm_lite.client.cache.NAMESPACE_INDEX", 1)
    assert incompatibilities("kcm_lite.client.cache") == [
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
