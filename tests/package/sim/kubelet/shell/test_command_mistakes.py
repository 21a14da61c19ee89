"""Commands that cannot start, have nothing to do or never end, and their harmless look-alikes."""

from math import inf

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kcm_lite.sim.kubelet.shell.mistakes import is_command_line, verdict_of


def result_of(*argv, has_input=False):
    verdict = verdict_of(argv, {}, has_input=has_input)
    return verdict and verdict.result


@pytest.mark.parametrize(
    "word",
    ["npm start", "cat /a", "/bin/sh -c", "/app/run --dir a/b", "./run -v", "sh ./a", "true\n"],
)
def test_a_command_line_in_one_word(word):
    assert is_command_line(word)


@pytest.mark.parametrize(
    "word",
    [
        *("", "run", "/opt/My App/run", "My App/run", "./my app", "/opt/A - B/run"),
        *("/opt/app -v2/run", r"C:\Program Files\app.exe", "$(DIR) x", "/usr/bin/My App/run"),
    ],
)
def test_a_possible_path(word):
    assert not is_command_line(word)


@pytest.mark.parametrize(
    "script",
    [
        "while true; do sleep 5; done",
        "while :\ndo\n  date | tee -a /a 2>&1\n\n  sleep 1\ndone\n",
        "until false; do if [ -e /a ]; then cat /a; fi; done; echo never",
        "i=0; while [ 1 ]; do i=$((i+1)); sleep 1; done",
        "echo start && while sleep 5; do date; done",
        "set -e; while true; do echo a; sleep 5; done",
        "set -x; ./setup; while true; do ./poll; done",
        "./server & exec tail -f /dev/null",
        "./setup; sleep infinity",
        "tail -n+1 -F /var/log/a; echo never",
    ],
)
def test_a_script_that_never_ends(script):
    assert result_of("sh", "-c", script) == (inf, 0)


@pytest.mark.parametrize(
    "script",
    [
        "while true; do nc -z db 1 && break; done",
        "while true; do test -e /a && exit; done",
        "while true; do $STEP; done",
        "while true; do . /step; done",
        "while true; do exec ./a; done",
        "while ! nc -z db 1; do sleep 1; done",
        "until nc -z db 1; do sleep 1; done",
        "while false; do :; done",
        "while true; do :; done | head -1",
        "while true; do :; done && while a; do :; done | b",
        "while true; do sleep 5",
        "set -e; while true; do ./check; done",
        "while true; do set -e; false; done",
        "trap 'exit 0' USR1; while true; do sleep 1; done",
        "[ -e /done ] && exit 0; while true; do sleep 1; done",
        "exec ./job; tail -f /dev/null",
        "./job || tail -f /dev/null",
        "true || tail -f /dev/null",
        "if ./job; then tail -f /dev/null; fi",
        "cat >/a <<EOF\nwhile true; do :; done\nEOF",
        "echo 'while true; do :; done' >/a",
        "tail -f /a | grep -m1 ready",
        "tail -f /a; true",
        "tail --pid 7 -f /dev/null",
        "timeout 5 tail -f /dev/null",
        "./server & wait",
        "./server & ./client",
        "./server &>/log",
        "./server >/log 2>&1",
        "./server |& tee /log",
        "./server 'a &'",
        "./server a\\&",
        "./server # &",
    ],
)
def test_a_script_whose_end_depends_on_the_image(script):
    assert result_of("sh", "-c", script) is None


@pytest.mark.parametrize(
    ("argv", "result"),
    [
        (["/bin/bash"], (0, 0)),
        (["sh", "-ec"], (0, 2)),
        (["sh", "-c", "sleep", "5"], (0, 1)),
        (["sh", "-c", "nohup ./a >/log 2>&1 &\n./b &"], (0, 0)),
        (["sh", "-c", "while true; do :; done & sleep 2"], (2, 0)),
        (["sh", "run.sh"], None),
        (["bash", "--norc", "-euo", "pipefail"], (0, 0)),
        (["bash", "-euo", "pipefail", "-c", "sleep", "5"], (0, 1)),
        (["bash", "-l"], None),
        (["bash", "--login"], None),
        (["bash", "-i"], None),
        (["bash", "--version"], None),
        (["bash", "-euo", "pipefail", "--", "run.sh"], None),
        (["sh", "-c", "nginx", "-g", "daemon off;"], None),
        (["bash", "-euo", "pipefail", "-c", "./a"], None),
    ],
)
def test_a_shell_that_has_nothing_to_do(argv, result):
    assert result_of(*argv) == result


@pytest.mark.parametrize(
    ("options", "is_strict"),
    [
        ("-ec", True),
        ("-euo pipefail -c", True),
        ("-o errexit -c", True),
        ("-c -o nounset", True),
        ("--noprofile --norc -eo pipefail -c", True),
        ("-o pipefail -c", False),
        ("-e +e -c", False),
        ("-c --", False),
        ("--login -c", False),
    ],
)
def test_a_shells_options_decide_only_whether_a_failure_can_end_a_loop(options, is_strict):
    shell = ["bash", *options.split()]
    assert result_of(*shell, "while true; do echo a; sleep 5; done") == (inf, 0)
    assert result_of(*shell, "while true; do ./check; done") == (None if is_strict else (inf, 0))
    assert result_of(*shell, "while true; do ./check && break; done") is None
    assert result_of(*shell, "until ./check; do sleep 5; done") is None


@pytest.mark.parametrize("options", ["-n -c", "-o noexec -c", "-tc"])
def test_a_shell_that_may_skip_its_loop(options):
    assert result_of("bash", *options.split(), "while true; do sleep 5; done") is None


def test_a_shell_with_input_waits_for_it():
    assert result_of("sh", has_input=True) is result_of("sh", "-c", "cat", has_input=True) is None


PIECES = ["while ", "true", " do ", " done", "if ", " fi", "tail -f a", "sleep 1", "set -e"]


@given(st.lists(st.sampled_from([*"'\"\\$(){}`;&|<>#\n ", *PIECES])))
def test_no_script_raises(pieces):
    result = result_of("sh", "-c", "".join(pieces))
    assert result is None or result.seconds >= 0
