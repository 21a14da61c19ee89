"""The measurement is not part of CI, so a change to the book could otherwise break it unnoticed."""

import pytest

from tests.book.grading.plausible_bugs import FIRST, SECOND
from tests.support.edited_managers import edited, manager_of
from tests.support.solved_features import FEATURES, solved

pytestmark = pytest.mark.slow


BUGS = FIRST | SECOND


def test_each_bug_fits_the_books_code():
    code = "\n".join(cell.source for cell in solved(*FEATURES))
    assert [name for name, (old, _) in BUGS.items() if old not in code] == []


@pytest.mark.full
def test_each_bug_uses_only_the_books_names():
    cells = solved(*FEATURES)
    for old, new in BUGS.values():
        with manager_of(edited(old, new, cells)) as (run, _):
            assert callable(run)
