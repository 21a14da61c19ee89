"""Hypothesis tries the same examples, whichever tests have run in this process before."""

import importlib
import sys

from hypothesis import given, settings
from hypothesis import strategies as st


def examples():
    @settings(max_examples=100)
    @given(st.lists(st.integers(), min_size=5, max_size=5))
    def record(value):
        found.append(value)

    found = []
    record()
    return found


def test_an_import_does_not_change_the_examples(tmp_path, monkeypatch):
    before = examples()
    (tmp_path / "many_constants.py").write_text(f"NUMBERS = {[*range(7000, 7500)]}")
    monkeypatch.syspath_prepend(tmp_path)
    importlib.import_module("many_constants")
    after = examples()
    del sys.modules["many_constants"]
    assert (after == before) == settings().derandomize
