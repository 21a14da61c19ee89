"""Convert API validation errors into messages with suggested fixes."""

import re
from collections.abc import Iterable, Mapping
from typing import Any

from kcm_lite.api.codec.fieldcheck import Reading, availability, check_fields
from kcm_lite.api.codec.fieldtable import OLDEST_RELEASE, kinds
from kcm_lite.api.codec.redaction import REDACTED, is_secret, valueless_keys
from kcm_lite.api.codec.scalars import DecodeError
from kcm_lite.api.codec.yaml import RENDER
from kcm_lite.api.kinds.catalog import CURRENT_RELEASE
from kcm_lite.api.validation.builtin.untyped import validate_stored
from kcm_lite.manager.featuregates import parse_release
from kcm_lite.sim.input.check import Problem, nearest, show
from kcm_lite.sim.manifests.misplaced import valid_paths
from kcm_lite.util.spelling import TYPO, closest

MAX_SEARCHES = 20
"""How many errors of a manifest are checked for a misplaced field. Each check walks its schema."""


def wrong_fields(raw: Mapping[str, Any], release: str) -> list[Problem]:
    """Return the fields that are unknown or have the wrong type in a Kubernetes version."""
    return _problems(check_fields(raw, Reading(parse_release(release))), raw)


def refused(raw: Mapping[str, Any], release: str) -> list[Problem]:
    """Validate an object whose kind is stored but not simulated."""
    _, releases = kinds().get((raw["apiVersion"], raw["kind"]), ("", None))
    if (selected := parse_release(release)) < OLDEST_RELEASE:
        selected = CURRENT_RELEASE
    if releases and selected < releases.since:
        return [Problem("kind", f"unknown kind {availability(releases, selected)}")]
    if wrong := check_fields(raw, Reading(selected, complete=True)):
        return _problems(wrong, raw)
    try:
        return [_problem(cause.field, cause.message, raw) for cause in validate_stored(raw)]
    except DecodeError as error:  # a custom resource, of which only the metadata is known
        return _problems([error], raw)


REMEDIES = {
    "$": 'fill it in first, as in "envsubst < FILE | kcm-lite simulate -"',
    "{": RENDER,
    "<": "replace it with a real value",
    "_": "replace it with a real value",
}
"""Suggested fixes for unexpanded placeholders, keyed by their first character."""

PLACEHOLDER = re.compile(
    r'"[^"]*?(\$\{\w+\}|\$[A-Z][A-Z0-9_]+|\{\{.*?\}\}|<[^<>"]+>|__[A-Z0-9_]+__)[^"]*"'
)


def with_remedy(problem: str) -> str:
    """Append a suggested fix if an error message quotes an unexpanded placeholder."""
    found = PLACEHOLDER.search(problem)
    if found is None or found[1].endswith("redacted>"):
        return problem
    return f"{problem}; {found[1]} is a placeholder: {REMEDIES[found[1][0]]}"


def _problems(errors: Iterable[DecodeError], raw: Mapping[str, Any]) -> list[Problem]:
    problems = []
    for number, error in enumerate(errors):
        text = _misplaced(error, raw) if number < MAX_SEARCHES else ""
        problems.append(_problem(error.path, text or described(error, secret=is_secret(raw)), raw))
    return problems


def _misplaced(error: DecodeError, raw: Mapping[str, Any]) -> str:
    """Describe a field that is valid at another level, unless it is a typo such as ``port``."""
    name = error.path.rpartition(".")[2]
    if not error.choices or closest(name, error.choices, TYPO):
        return ""
    paths = " or ".join(f'"{path}"' for path in valid_paths(raw, error.path)[:3])
    return paths and f"{error.problem} (did you mean {paths}?)"


def _problem(path: str, message: str, raw: Mapping[str, Any]) -> Problem:
    if is_secret(raw) and (found := re.match(r"[^:=]*[:=]", path)):  # the key holds the value too
        return Problem(f"{found[0]}{REDACTED}{']' * ('[' in found[0])}", _NO_VALUE)
    field, _, key = path.partition("[")
    if key[:-1] in valueless_keys(raw):
        return Problem(f"{field}[{REDACTED}]", f"the key is invalid and has no value; {QUOTE}")
    return Problem(path, message)


QUOTE = "if it is the rest of a value with a comma, put that value in quotes"
_NO_VALUE = 'the key is invalid; separate it from its value with ": "'


def described(error: DecodeError, *, secret: bool = False) -> str:
    """Format a decoding error with any suggested fix, and the value unless it is a Secret's."""
    text, value = error.problem, show(error.value)
    if secret and error.value is not None:
        if error.expected == "[]byte":
            return f"{text}: encode the value in base64, or move it to stringData"
        return text + ": put the value in quotes" * (error.expected == "string")
    if error.value is not None and not text.endswith(value):
        text += f" ({value})"
    if value == "NaN":
        text += ": the value is missing; if it comes from a table, use fillna or dropna"
    elif error.expected == "string" and isinstance(error.value, bool):
        text += ": put the value in quotes"  # YAML reads y, no, on and off as true or false
    elif error.expected == "string" and isinstance(error.value, float):
        text += ": put the number in quotes"  # it may have been 1.10
    elif error.expected == "string" and isinstance(error.value, int):
        text += f': write "{value}"'
    elif text.startswith("expected int") and re.fullmatch(r"-?\d+", str(error.value)):
        text += f": write {error.value} without quotes"
    return text + nearest(error.path.rpartition(".")[2], error.choices)
