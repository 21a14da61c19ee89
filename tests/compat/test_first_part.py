"""Readers' copies of the first part's notebooks, of each release, still print what they did."""

import json

import pytest

from kcm_lite._workbook import editions
from tests.editions import RELEASED, results
from tests.support.trials import trials
from tests.workbook.support import released_notebooks

pytestmark = pytest.mark.slow

# These cells print the answer of a checker or a helper that has changed, which no edition keeps.
CHANGED = {
    ("1", "options-exercise-select"): "the exercise has since been corrected",
    ("1", "expectations-exercise-named"): "the exercise has since been tightened",
    ("1", "closing-check"): "the exercise has since been tightened",
    ("1", "closing-stories"): "12 of 12 stories have the same outcome",
    ("2", "operator-search"): "AssertionError: 1 of",
    ("3", "operator-search"): "AssertionError: 1 of",
}


def recorded(edition):
    return json.loads((RELEASED / f"first_part-{edition.release}.json").read_bytes())


def cases():
    """Usually, leave out the book's own edition, and the first of two with the same format."""
    chosen = {edition.stamp: edition for edition in editions.released()}.values()
    chosen = [edition for edition in chosen if edition != editions.current()]
    for edition in editions.released() if trials(False, full=True) else chosen:
        for name in recorded(edition):
            yield pytest.param(edition, name, id=f"{edition.release}-{name}")


@pytest.mark.parametrize(("edition", "name"), list(cases()))
def test_a_stored_notebook_prints_what_it_printed(tmp_path, edition, name):
    expected = recorded(edition)[name]
    actual = results(released_notebooks(tmp_path, name, release=edition.release) / name)
    if edition.warning and name.startswith("8"):
        expected["operator-setup"] = f"Warning: {edition.warning}\n"
    for (stamp, cell_id), text in CHANGED.items():
        if stamp == edition.stamp and expected.pop(cell_id, None):
            assert text in " ".join(actual.pop(cell_id).split())
    assert actual == expected
