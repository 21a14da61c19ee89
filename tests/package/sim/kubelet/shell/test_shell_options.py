"""An option or an unknown word affects only its own command, as in bash and dash."""

import os
import shutil
import subprocess

import pytest

from kcm_lite.sim.kubelet.shell.assumed import assumed_result
from kcm_lite.sim.kubelet.shell.commands import interpret
from tests.support.library import JOB, job, new_cluster, with_pod_spec

PORTABLE = [
    "sleep $((RANDOM % 5))",
    "sleep $(( (RANDOM + 1) % (2 * 3) ))",
    'echo "$((UNSET + 1))"',
    "echo $(basename $(pwd))",
    "N=$((RANDOM % 5))",
    "[ $((RANDOM % 1)) -eq 0 ] || exit 3",
    "$EMPTY",
    "set +x",
    "set -v +v",
    "set -aCf",
    "set -o xtrace",
    "set -o errexit",
    "set -o nounset -o errexit",
    "set -e; set +e",
    "set -e; set +o errexit",
    "set -o errexit; set +x",
    "set -o nounset; set +u; echo $UNSET",
    "set -- -e",
    "set -e -- a b",
    "set -eo vi",
    "set",
    "set -e; { set +x; } 2>/dev/null",
    "set -e; for i in 1; do set +e; done",
    "if true; then set -o errexit; fi",
    "false && set -o errexit",
    'set -o errexit; : "${EMPTY:=a}"; [ -n "$EMPTY" ]',
    'set -o errexit; : "${EMPTY:=$(echo a)}"; [ -n "$EMPTY" ]',
    'set -o errexit; : "${EMPTY:-a}"; [ -n "$EMPTY" ]',
]
BASH_ONLY = [
    "set -Eeuo pipefail",
    "set -o pipefail",
    "set -eE -o functrace",
    "set -euo pipefail; set +eu",
    "set -o posix -e",
    "shopt -s nullglob",
]
ENDINGS = ["exit 1", "true", "false; true", "false || exit 4", "work; exit 0"]
COMMAND_LINES = [
    ["-euo", "pipefail", "-c"],
    ["-o", "errexit", "-c"],
    ["-c", "-o", "errexit"],
    ["-Eeuc"],
    ["-e", "+e", "-c"],
    ["-vc", "--"],
    ["--noprofile", "--norc", "-eo", "pipefail", "-c"],
]


def simulated_code(argv):
    """Return the exit code of a Job's command, whose unknown commands succeed."""
    variables = {"EMPTY": ""}
    result = interpret(argv, variables) or assumed_result(argv, variables, 10)
    return result.code if result else 0


def real_code(shell, *options, script):
    if not shutil.which(shell):
        pytest.skip(f"{shell} is not installed")
    argv = [shell, *options, "sleep() { :; }; work() { :; }\n" + script]
    environment = {"PATH": os.defpath, "EMPTY": ""}
    done = subprocess.run(argv, stdin=subprocess.DEVNULL, capture_output=True, env=environment)
    return done.returncode


@pytest.mark.slow
@pytest.mark.parametrize(
    ("shell", "start"),
    [("bash", each) for each in PORTABLE + BASH_ONLY] + [("dash", each) for each in PORTABLE],
)
def test_a_real_shell_has_the_same_exit_code(shell, start):
    for script in (f"{start}; {ending}" for ending in ENDINGS):
        real = real_code(shell, "-c", script=script)
        assert simulated_code([shell, "-c", script]) == real, script


@pytest.mark.parametrize("options", COMMAND_LINES, ids=" ".join)
def test_bash_agrees_about_the_options_of_its_command_line(options):
    for script in [*ENDINGS, "exit -1"]:
        real = real_code("bash", *options, script=script)
        assert simulated_code(["bash", *options, script]) == real, script


@pytest.mark.parametrize(
    "argv",
    [
        ["bash", "-c", "set -o errexit; exit 1"],
        ["bash", "-c", "set +x; exit 1"],
        ["bash", "-c", "exit -1"],
        ["bash", "-o", "pipefail", "-c", "exit 1"],
    ],
)
def test_a_script_with_options_or_a_negative_code_is_trivial(argv):
    assert interpret(argv, {}).code


@pytest.mark.parametrize("start", ["sleep $((RANDOM % 5))", "set -Eeuo pipefail"])
@pytest.mark.parametrize(("code", "condition"), [(0, "Complete"), (1, "Failed")])
def test_a_job_has_the_result_of_its_script(start, code, condition):
    container = {"name": "a", "image": "bash", "command": ["bash", "-c", f"{start}; exit {code}"]}
    manifest = with_pod_spec(job(backoffLimit=0), containers=[container])
    with new_cluster(manifest, job_duration=10) as cluster:
        assert cluster.wait(JOB, condition) < 20
