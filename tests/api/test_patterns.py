"""Invalid CRD patterns are reported, and so are patterns that cannot be checked."""

import asyncio
import json
import sys

import pytest

from kcm_lite.api._custom import patterns
from kcm_lite.cli import main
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
