"""Every file in tools/ is a command, which works without make and in any folder."""

import subprocess
import sys

import pytest
from kcm_book.export import fresh_outputs, outputs

from tests.support.tools import ROOT
from tools import export

pytestmark = pytest.mark.slow

# mutate.py needs requirements-mutants.txt.
COMMANDS = {path.stem for path in ROOT.glob("tools/*.py")} - {"__init__", "kcm_book", "mutate"}


@pytest.mark.parametrize("name", sorted(COMMANDS))
def test_a_command_has_help(name, tmp_path):
    path = ROOT / f"tools/{name}.py"
    assert "parse_args(" in path.read_text("utf-8")  # or it would do its work here
    text = subprocess.check_output([sys.executable, path, "--help"], cwd=tmp_path, text=True)
    assert text.startswith(f"usage: {name}.py")


def test_a_crash_is_not_taken_for_stale_outputs(monkeypatch):
    monkeypatch.setattr(fresh_outputs, "read_record", lambda: 1 / 0)
    monkeypatch.delattr(outputs, "refresh")
    with pytest.raises(ZeroDivisionError):
        export.refresh_outputs()
