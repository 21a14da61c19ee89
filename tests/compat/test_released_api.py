"""Programs written against a released state find every name and argument that they know."""

from __future__ import annotations

import importlib
from typing import Any

import pytest

from tests.released import Parameter, describe, parameters_of, released_records

RECORDS = released_records()

VARIABLE = ("VAR_POSITIONAL", "VAR_KEYWORD")
READ_ALIKE = {
    ("tuple", "list"),
    ("dict", "Strategies"),
    ("Look", "OutputStyle"),  # renamed
    ("Answer", "Response"),  # renamed
    ("Questions", "WhatIf"),  # renamed
}
"""Types of constants, then and now, that programs read in the same way."""


def changed(then: list[Parameter] | None, now: list[Parameter] | None) -> list[str]:
    """Return which calls that were right then are wrong today."""
    if then is None or now is None:
        return []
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
        out.append(f"by place were {before}, are {today}")
    needed = {name for name, _, required in then if required}
    return out + [
        f"{name} is required now" for name, _, required in now if required and name not in needed
    ]


def compare(where: str, then: dict[str, Any], now: dict[str, Any]) -> list[str]:
    """Return what has changed for those who use a name."""
    if "value" in then or now.keys() != then.keys():
        same = now == then or (then.get("value"), now.get("value")) in READ_ALIKE
        return [] if same else [f"{where}: was {then}, is {now}"]
    pairs = [
        (where, then.get("class", then.get("function")), now.get("class", now.get("function")))
    ]
    out = []
    for name, parameters in then.get("methods", {}).items():
        if name in now["methods"]:
            pairs.append((f"{where}.{name}", parameters, now["methods"][name]))
        else:
            out.append(f"{where}.{name} is gone")
    return out + [f"{name}: {text}" for name, a, b in pairs for text in changed(a, b)]


@pytest.mark.parametrize(
    ("commit", "module"),
    [(commit, module) for commit in sorted(RECORDS) for module in RECORDS[commit]],
)
def test_every_name_and_argument_of_a_module_still_works(commit: str, module: str) -> None:
    found = importlib.import_module(module)
    problems = []
    for name, then in RECORDS[commit][module].items():
        if not hasattr(found, name):
            problems.append(f"{name} is gone")
        else:
            problems += compare(name, then, describe(getattr(found, name)))
    assert not problems


def test_the_comparison_sees_what_breaks_a_program() -> None:
    def then(a: int, *, b: int, c: int = 0, d: int = 0) -> None: ...
    def same(a: int, e: int = 0, *, b: int = 0, c: int = 0, d: int = 0) -> None: ...
    def other(e: int, a: int, *, b: int, c: int) -> None: ...
    def open_to_all(*args: int, **more: int) -> None: ...

    def said(now: Any) -> list[str]:
        return changed(parameters_of(then), parameters_of(now))

    assert said(then) == said(same) == said(open_to_all) == []
    assert said(other) == [
        "d is gone",
        "by place were ['a'], are ['e', 'a']",
        "e is required now",
        "c is required now",
    ]
