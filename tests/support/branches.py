"""The pytest plugin of ``make coverage``: it measures only in the folders of `MEASURED`.

Tracing makes a test slower, even in code that is not measured.
"""

import importlib
import os
import pkgutil
from collections.abc import Generator

import coverage
import pytest

MEASURED = ("tests/package/mini/", "tests/package/notebook/template/")
measurement = coverage.Coverage(data_suffix=True)


def pytest_load_initial_conftests() -> None:
    """Remove the previous run's data, and measure the imports before any test file does them."""
    if "PYTEST_XDIST_WORKER" not in os.environ:
        coverage.Coverage(data_suffix=True).erase()
    with measurement.collect():
        package = importlib.import_module("kcm_lite.mini")
        for module in pkgutil.iter_modules(package.__path__, "kcm_lite.mini."):
            importlib.import_module(module.name)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item: pytest.Item) -> Generator[None, object, object]:
    """Measure a test with its fixtures."""
    if not item.nodeid.startswith(MEASURED):
        return (yield)
    with measurement.collect():
        return (yield)


def pytest_sessionfinish() -> None:
    """Write this process's data."""
    measurement.save()
