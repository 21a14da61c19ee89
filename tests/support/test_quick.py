"""The division into quick and slow tests, and the report of ``make test``."""

import re

import pytest

from tests.support.plugin import run_pytest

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


@pytest.mark.slow
def test_expensive_tests_are_reported_without_failing_and_slow_files_are_not_imported(tmp_path):
    (tmp_path / "tests").mkdir()
    (tmp_path / "tests/test_slow.py").write_text("raise ImportError\npytestmark = pytest.mark.slow")
    (tmp_path / "tests/test_it.py").write_text(TESTS)
    options = "-p tests.support.quick -p xdist -n 1 --cpu-limit 0.2"
    code, output = run_pytest(tmp_path, *options.split())
    assert code == 0 and "5 passed" in output, output
    assert set(re.findall(r"\d s  tests/test_it.py::(.*)", output)) == {"test_child", "test_cases"}
