import sys

import pytest


@pytest.fixture(autouse=True)
def _without_a_readers_package(monkeypatch):
    """A package that another test has loaded would change how a sweep starts its workers."""
    monkeypatch.delitem(sys.modules, "my_manager", raising=False)
