"""The division into quick and slow tests, and the report of ``make test``."""

import re

import pytest

from tests.slow import SLOW
from tests.support.plugin import run_pytest
from tests.support.tools import ROOT

TESTS = """
import subprocess, sys, time
import pytest

BURN = "import time; end = time.process_time() + {}\\nwhile time.process_time() < end: pass"

@pytest.fixture
def child():
    subprocess.run([sys.executable, "-S", "-c", BURN.format(0.3)])

def test_child(child): pass

@pytest.mark.parametrize("case", range(3))
def test_cases(case): exec(BURN.format(0.1))

def test_idle(): time.sleep(0.3)
"""


def test_expensive_tests_are_reported_without_failing_and_slow_files_are_not_imported(tmp_path):
    (tmp_path / "tests/parity").mkdir(parents=True)
    (tmp_path / "tests/parity/test_slow.py").write_text("raise ImportError")
    (tmp_path / "tests/test_it.py").write_text(TESTS)
    options = "-p tests.quick -p xdist -n 1 --cpu-limit 0.2"
    code, output = run_pytest(tmp_path, *options.split())
    assert code == 0 and "5 passed" in output, output
    assert set(re.findall(r"\d s  tests/test_it.py::(.*)", output)) == {"test_child", "test_cases"}


def matches_a_test(entry):
    path, _, name = entry.partition("::")
    files = (ROOT / "tests").glob(f"{path}**/test_*.py" if path.endswith("/") else path)
    definition = re.compile(rf"^(def|class) {re.escape(name or 'test_')}", re.MULTILINE)
    return any(definition.search(file.read_text(encoding="utf-8")) for file in files)


def test_every_entry_of_the_slow_list_matches_a_test():
    """After a rename, the test would silently return to make test."""
    assert [entry for entry in SLOW if not matches_a_test(entry)] == []


@pytest.mark.parametrize("entry", ["gone/", "data/", "test_gone.py", "test_quick.py::test_gone"])
def test_an_entry_without_a_test_is_noticed(entry):
    assert not matches_a_test(entry)
