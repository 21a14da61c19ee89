"""Trivial commands are interpreted as a shell would run them, and all others are left alone."""

import subprocess
from math import inf

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kcm_lite.sim.nodes._commands import interpret


@pytest.mark.parametrize(
    ("argv", "result"),
    [
        (["true"], (0, 0)),
        (["/bin/false"], (0, 1)),
        (["sleep", "300"], (300, 0)),
        (["/usr/bin/sleep", "1m", "0.5"], (60.5, 0)),
        (["sleep", "infinity"], (inf, 0)),
        (["sleep", "9" * 400], (inf, 0)),
        (["sh", "-c", "exit 1"], (0, 1)),
        (["/bin/bash", "-c", "echo 'a; b' \"$HOME\"\nsleep 5 && exit 258 # why"], (5, 2)),
        (["sh", "-ec", "false; sleep 5"], (0, 1)),
        (["sh", "-e", "-c", "false || sleep 5"], (5, 0)),
        (["sh", "-c", "exec sleep 2; exit 1"], (2, 0)),
        (["sh", "-c", "exit 3; ./server"], (0, 3)),
    ],
)
def test_a_trivial_command(argv, result):
    assert interpret(argv) == result


@pytest.mark.parametrize(
    "script",
    [
        "./server",
        "sleep 1; ./server",
        "sleep $SECONDS",
        "sleep -1",
        "exit $(cat code)",
        'echo "$(./server)"',
        "echo `./server`",
        "echo a | ./server",
        "echo a > /dev/tcp/db/5432",
        "sleep 5 &",
        "while true; do sleep 1; done",
        "true &&",
        "; true",
        "echo 'unterminated",
    ],
)
def test_any_other_script_depends_on_the_image(script):
    assert interpret(["sh", "-c", script]) is None


@pytest.mark.parametrize("argv", [[], ["sh"], ["sh", "-c"], ["sh", "true"], ["/app/sleep", "1"]])
def test_any_other_program_depends_on_the_image(argv):
    assert interpret(argv) is None


COMMANDS = st.sampled_from(
    ["true", "false", ":", "exit", "exit 3", "sleep 2", "sleep 7", "echo 'a;b'", "set -e"]
)


@settings(max_examples=200)
@given(COMMANDS, st.lists(st.tuples(st.sampled_from([";", "\n", "&&", "||"]), COMMANDS)))
def test_a_real_shell_agrees(first, rest):
    script = " ".join([first, *(word for pair in rest for word in pair)])
    no_waiting = 'sleep() { echo "$1" >&2; }\n'
    real = subprocess.run(["sh", "-c", no_waiting + script], capture_output=True, text=True)
    assert interpret(["sh", "-c", script]) == (sum(map(int, real.stderr.split())), real.returncode)


@given(st.lists(st.sampled_from([*"'\"\\$()`;&|#\n ", "sleep", "exit", "exec", "set", "1", "٣"])))
def test_no_script_raises(pieces):
    result = interpret(["sh", "-c", "".join(pieces)])
    assert result is None or (result.seconds >= 0 and 0 <= result.code < 256)
