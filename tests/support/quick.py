"""The pytest plugin of ``make test``: it shortens collection, and reports tests that are slow.

The report is only a hint, because CPU time depends on the machine.
"""

import os
import re
from collections import Counter

import pytest

NO_QUICK_TESTS = re.compile(rb"^pytestmark = \[?pytest\.mark\.(slow|book)\b", re.MULTILINE)
STARTED = pytest.StashKey[float]()
used = Counter()


def pytest_addoption(parser):
    parser.addoption(
        "--cpu-limit",
        type=float,
        default=2,
        metavar="SECONDS",
        help="report the test functions whose cases together need more CPU time (default: 2)",
    )


def pytest_ignore_collect(collection_path):
    """Ignore the files that have no quick test, because every process would import them."""
    if collection_path.match("test_*.py") and NO_QUICK_TESTS.search(collection_path.read_bytes()):
        return True
    return None  # False would override --ignore


def cpu_time():
    return sum(os.times()[:4])


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item):
    item.stash[STARTED] = cpu_time()
    return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item, call):
    report = yield
    # Only reports reach the main process from the workers.
    report.cpu_time = cpu_time() - item.stash[STARTED] if call.when == "teardown" else 0
    return report


def pytest_runtest_logreport(report):
    used[report.nodeid.partition("[")[0]] += getattr(report, "cpu_time", 0)  # a crash has none


def pytest_terminal_summary(terminalreporter, config):
    limit = config.getoption("cpu_limit")
    if slow := [(name, seconds) for name, seconds in used.most_common() if seconds > limit]:
        terminalreporter.section(f"quick tests that took more than {limit:g} s of CPU time")
        for name, seconds in slow:
            terminalreporter.line(f"{seconds:5.1f} s  {name}")
        terminalreporter.line("Not a failure. Make them cheaper, or add @pytest.mark.slow.")
