"""The examples run, and so do the commands in their comments."""

import re
import shlex
from pathlib import Path

import pytest

from kcm_lite.cli import main
from tests.support.sim import Screen

ROOT = Path(__file__).parents[3]
EXAMPLES = sorted((ROOT / "examples").glob("*.yaml"))


@pytest.fixture(autouse=True)
def terminal(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(ROOT)
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setenv("NO_COLOR", "1")


def simulate(command: str, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Return what a terminal of 80 columns shows."""
    screen = Screen()
    monkeypatch.setattr("sys.stdout", screen)
    words = shlex.split(command)
    assert words[:2] == ["kcm-lite", "simulate"]
    assert main(words[1:]) == 0
    return screen.getvalue().splitlines()


@pytest.mark.slow
@pytest.mark.parametrize("path", EXAMPLES, ids=lambda path: path.name)
def test_an_example_and_the_commands_in_its_comments_run(
    path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    commands = re.findall(r"^#   (kcm-lite .*)", path.read_text(), re.MULTILINE)
    for command in commands or [f"kcm-lite simulate examples/{path.name}"]:
        lines = simulate(command, monkeypatch)
        assert lines
        assert not [line for line in lines if line.startswith(("expect[", "--fail-on"))]


def test_there_are_examples() -> None:
    assert len(EXAMPLES) >= 5
