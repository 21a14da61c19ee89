"""The browser tests can share a process with the other tests."""

import subprocess
import sys

import pytest

from tests.support.tools import ROOT

pytestmark = pytest.mark.book


def test_the_browser_starts(browser):
    assert browser.is_connected()


def test_a_later_test_in_another_folder_can_run_an_event_loop(tmp_path):
    later = tmp_path / "test_later.py"
    later.write_text("import asyncio\n\ndef test_loop():\n    asyncio.run(asyncio.sleep(0))\n")
    first = f"{__file__}::{test_the_browser_starts.__name__}"
    command = [sys.executable, "-m", "pytest", "-c", "pyproject.toml", first, later]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout
