"""The measurement is not part of CI, so a change to the book could otherwise break it unnoticed."""

import pytest

from tests.book.grading.plausible_bugs import FIRST, SECOND
from tests.support.edited_managers import edited, manager_of
from tests.support.solved_features import FEATURES, solved

pytestmark = pytest.mark.slow


def test_each_bug_fits_the_books_code_and_uses_only_its_names():
    cells = solved(*FEATURES)
    for old, new in (FIRST | SECOND).values():
        with manager_of(edited(old, new, cells)) as (run, _):
            assert callable(run)
