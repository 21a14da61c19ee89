import itertools

import pytest

NUMBERS = itertools.count()


@pytest.fixture
def namespace():
    """A name that no other test uses. ``api`` and ``both`` create the namespace."""
    return f"test-{next(NUMBERS)}"
