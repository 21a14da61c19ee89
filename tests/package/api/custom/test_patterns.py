"""Invalid CRD patterns are reported, and so are patterns that cannot be checked."""

import asyncio
import json
import sys

import pytest

from kcm_lite.api.custom import patterns
from kcm_lite.api.custom.cel.program import Program
from kcm_lite.cli import main
from tests.support.extras import needs_cel
from tests.support.manifests import crd, widget
from tests.support.serve import collection_of, served


def definition(pattern):
    return crd("a", {"properties": {"f": {"type": "string", "pattern": pattern}}})


def simulate(tmp_path, pattern):
    path = tmp_path / "crd.json"
    path.write_text(json.dumps(definition(pattern)) + json.dumps(widget("a", f="é")))
    return main(["simulate", str(path)])


@pytest.fixture
def without_re2(monkeypatch):
    monkeypatch.setitem(sys.modules, "re2", None)
    caches = patterns._binding, patterns.unavailable_warning
    for function in caches:
        function.cache_clear()
    yield
    for function in caches:
        function.cache_clear()


def test_simulate_names_an_invalid_pattern(tmp_path, capsys):
    assert simulate(tmp_path, "(") == 2
    error = capsys.readouterr().err
    assert "crd.json" in error and 'properties[f].pattern: Invalid value: "("' in error


@pytest.mark.parametrize(("pattern", "notes"), [(r"^\p{L}$", 1), ("", 0)])
def test_simulate_reports_skipped_patterns(without_re2, tmp_path, capsys, pattern, notes):
    assert simulate(tmp_path, pattern) == 0
    assert capsys.readouterr().out.count("google-re2") == notes


def test_serve_warns_the_client_of_skipped_patterns(without_re2):
    async def create():
        async with served() as wire:
            for obj in (definition("^a$"), widget("a", f="b")):
                response = await wire.ask("POST", collection_of(obj), obj)
            return response

    with pytest.warns(patterns.PatternSkippedWarning):
        response = asyncio.run(create())
    assert response.status == 201
    assert "google-re2" in response.headers["Warning"]


# The expected results are those of Go 1.26's regexp.Compile and FindAllString.
@pytest.mark.slow
@pytest.mark.parametrize(
    ("pattern", "value", "found"),
    [
        ("[^,]*", "a,b", ["a", "b"]),
        ("a*", "baac", ["", "aa", ""]),
        ("x*", "é", ["", ""]),
        (r"\B", "aéa", []),
        ("^a", "aa", ["a"]),
        (r"\p{ASCII}+", "aéb", ["a", "b"]),
        (r"[\P{ASCII}a]+", "aéb", ["aé"]),
        (r"\p{Letter}\p{decimal number}", "é1 a", ["é1"]),
        (r"\p{greek}|\pn", "aλ1", ["λ", "1"]),
        (r"\P{^Cased_Letter}", "a中B", ["a", "B"]),
        (r"[^\p{Assigned}]", "a\u0378", ["\u0378"]),
        (r"[\pC]", "a\x01\u0378", ["\x01", "\u0378"]),
        (r"[][:digit:]\p{LC}]+", "]1a-", ["]1a"]),
        (r"\\C|\Q\C\p{x}\E", r"\C", [r"\C"]),
    ],
)
def test_matches_are_those_of_go(pattern, value, found):
    assert patterns.find_all(pattern, value) == found
    assert patterns.matches(pattern, value) == bool(found)


@pytest.mark.parametrize("pattern", [r"\C", r"[a]\C", r"\p{Nonsense}", r"\p{", "(?P<é>a)"])
def test_a_pattern_that_go_rejects_is_invalid(pattern):
    assert patterns.syntax_error(pattern).startswith("error parsing regexp: invalid")


@needs_cel
@pytest.mark.parametrize(
    "rule",
    [
        r"self.matches(r'^\p{Letter}+,\p{ASCII}$')",
        r"matches(self, r'^\p{Letter}+,\p{ASCII}$')",
        "self.findAll('[^,]*').size() == 2",
    ],
)
def test_cel_rules_use_the_same_syntax(rule):
    program = Program(rule, {"type": "string", "maxLength": 8})
    assert [program.evaluate({"self": value}) for value in ("é,a", "a,b,c")] == [True, False]
