"""An edit by name changes what it names, and fails its test if it would change nothing."""

import pytest

from tests.support import definitions
from tests.support.definitions import (
    ending_with,
    starting_with,
    with_body,
    with_default,
    with_value,
)
from tests.support.small_chapters import exported

QUEUE = 'class Queue:\n    def add(self):\n        """Queue it."""\n        one()\n        two()'
BOOK = [
    exported("first", "LIMIT = 1  # é\n\n\ndef sync():\n    old()"),
    exported("last", f"def sync():\n    new()\n\n\n{QUEUE}"),
    exported("parse-flags", 'def parse():\n    add("--qps", 20.0, "é")\n    add("--burst", 30)'),
]


@pytest.fixture(autouse=True)
def small_book(monkeypatch):
    monkeypatch.setattr(definitions, "read_cells", lambda: BOOK)


@pytest.mark.parametrize(
    ("edit", "cell_id", "old", "new"),
    [
        (lambda: starting_with("sync", "mine()"), "last", "new()", "mine()\n    new()"),
        (lambda: ending_with("sync", "mine()", "first"), "first", "old()", "old()\n    mine()"),
        (lambda: starting_with("Queue.add", "mine()"), "last", "one()", "mine()\n        one()"),
        (lambda: with_body("Queue.add", "pass"), "last", "one()\n        two()", "pass"),
        (lambda: with_value("LIMIT", 25), "first", "1", "25"),
        (lambda: with_default("--qps", 2.5), "parse-flags", "20.0", "2.5"),
    ],
)
def test_an_edit_changes_only_what_it_names(edit, cell_id, old, new):
    expected = definitions.Edit(cell_id, old, new)
    assert edit().in_cells(BOOK) == expected.in_cells(BOOK) != BOOK
    assert edit().draft() == expected.draft()


@pytest.mark.parametrize(
    ("edit", "message"),
    [
        (lambda: with_value("LIMIT", 1), "changes nothing"),
        (lambda: starting_with("Queue.get", "pass"), "not defined"),
        (lambda: with_default("--workers", 1), "not declared"),
        (lambda: starting_with("sync", "pass").in_cells(BOOK[:1]), "not among"),
        (lambda: definitions.replaced("a", "b", "c"), "does not have"),
    ],
)
def test_an_edit_that_would_change_nothing_fails(edit, message):
    with pytest.raises(AssertionError, match=message):
        edit()
