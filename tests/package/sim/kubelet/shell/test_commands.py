"""Trivial commands are interpreted as a shell would run them, and all others are left alone."""

import os
import subprocess
from contextlib import closing
from math import inf

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kcm_lite import Cluster
from kcm_lite.api.codec.serial import convert
from kcm_lite.api.core import Container
from kcm_lite.sim.kubelet.containers import command_result
from kcm_lite.sim.kubelet.shell.commands import interpret
from tests.support.library import cluster_after, first_pod_status
from tests.support.manifests import CONTAINER, manifest, pod_with
from tests.support.trials import trials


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
    assert interpret(argv, {}) == result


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
        "if [ -r /data/done ]; then exit 1; fi",
        "if [ $UNKNOWN = a ]; then exit 1; fi",
        "if true; then exit 1",
        "if true; then fi",
        "if true; then :; fi :",
        "true; fi",
        "if " * 5000 + "true" + "; then :; fi" * 5000,
        "exit $((RANDOM % 2))",
        "exit $((1 / 0))",
        "exit $((010))",
        "exit $((2 ** 2))",
        "exit $((" + "1+" * 5000 + "1))",
        "exit $(expr 1+1)",
    ],
    ids=lambda script: script[:50],
)
def test_any_other_script_depends_on_the_image(script):
    assert interpret(["sh", "-c", script], {}) is None


@pytest.mark.parametrize("argv", [[], ["sh"], ["sh", "-c"], ["sh", "true"], ["/app/sleep", "1"]])
def test_any_other_program_depends_on_the_image(argv):
    assert interpret(argv, {}) is None


VARIABLES = {"N": "7", "WORD": "a", "EMPTY": ""}
OPERANDS = st.sampled_from(["0", "2", "7", "$N", "${N}"])
ARITHMETIC = st.builds(
    "$(( {} {} {} {} {} ))".format,
    st.one_of(OPERANDS, st.sampled_from(["N", "-5"])),
    st.sampled_from("+-*"),
    OPERANDS,
    st.sampled_from("+-*/%"),
    st.sampled_from(["2", "N", "-3"]),
) | st.builds("$(expr {} {} 2)".format, OPERANDS, st.sampled_from("+-/%"))
NUMBERS = st.one_of(OPERANDS, ARITHMETIC, ARITHMETIC.map('"{}"'.format))
WORDS = st.sampled_from(["a", "''", "$WORD", '"$WORD"', '"$EMPTY"', "x$EMPTY"])
COMMANDS = st.one_of(
    st.sampled_from(
        ["true", "false", ":", "exit", "exit $N", "sleep 2", "echo 'a;b' fi", "set -e"]
    ),
    st.builds(
        "[ {} -{} {} ]".format,
        NUMBERS,
        st.sampled_from(["eq", "ne", "lt", "le", "gt", "ge"]),
        NUMBERS,
    ),
    st.builds("test {} {} {}".format, WORDS, st.sampled_from(["=", "!="]), WORDS),
    st.builds("[ -{} {} ]".format, st.sampled_from("zn"), WORDS),
    st.sampled_from(["! true", "! false", "! sleep 2", "! [ $N = 7 ]"]),
)


def joined(commands):
    rest = st.lists(st.tuples(st.sampled_from([";", "\n", "&&", "||"]), commands), max_size=3)
    return st.builds(lambda first, rest: " ".join([first, *sum(rest, ())]), commands, rest)


def conditionals(scripts):
    forms = ["", "else {2};", "elif {2}\nthen\n{3};", "elif {2}; then {3}; else {1}\n"]
    forms = st.sampled_from([f"if {{0}}; then {{1}}; {rest} fi" for rest in forms])
    return joined(st.builds(str.format, forms, *[scripts] * 4) | COMMANDS)


@settings(max_examples=trials(100, full=400))
@given(st.recursive(joined(COMMANDS), conditionals, max_leaves=12))
def test_a_real_shell_agrees(script):
    no_waiting = 'sleep() { echo "$1" >&2; }\n'
    command, env = ["sh", "-c", no_waiting + script], {"PATH": os.defpath, **VARIABLES}
    real = subprocess.run(command, capture_output=True, text=True, env=env)
    seconds = sum(map(int, real.stderr.split()))
    assert interpret(["sh", "-c", script], VARIABLES) == (seconds, real.returncode)


def container(*argv, **env):
    entries = [{"name": name, **source} for name, source in env.items()]
    return convert({"name": "c", "command": list(argv), "env": entries}, Container)


@pytest.mark.parametrize(
    ("argv", "source", "result"),
    [
        (["sleep", "$(N)"], {"value": "5"}, (5, 0)),
        (["sleep", "$$(N)"], {"value": "5"}, None),
        (["sh", "-c", ': "${N:?}"'], {"value": "a b"}, (0, 0)),
        (["sh", "-c", ': "${N:?}"'], {"value": ""}, None),
        (["sh", "-c", ": ${TOKEN?is missing}"], {}, None),
        (["sh", "-c", ': "${TOKEN:?}"; exit 1'], {}, (0, 1)),
        (["sh", "-c", "set -euo pipefail; echo ${TOKEN}"], {}, None),
        (["sh", "-uc", "echo $TOKEN"], {}, None),
        (["sh", "-uc", "echo $N $HOSTNAME ${TOKEN:-a} '$TOKEN'"], {}, (0, 0)),
        (["sh", "-uc", "echo $N"], {"valueFrom": {"secretKeyRef": {"key": "b"}}}, (0, 0)),
        (["sh", "-uc", "echo $N"], {"valueFrom": {"secretKeyRef": {"optional": True}}}, None),
        (["sleep", "$N"], {"value": "5"}, None),
        (["sh", "-c", "sleep $N"], {"value": "5"}, (5, 0)),
        (["sh", "-c", "sleep '$N'"], {"value": "5"}, None),
        (["sh", "-c", "[ $N = a ]"], {"value": "*"}, None),
        (["sh", "-c", "[ -z '$(N)' ]"], {"value": "$(OTHER)"}, None),
        (["sleep", "$(N)"], {"valueFrom": {"secretKeyRef": {"name": "a", "key": "b"}}}, None),
    ],
)
def test_variables_come_from_the_pod_spec(argv, source, result):
    assert command_result(container(*argv, N=source)) == result


@pytest.mark.parametrize("field", ["containers", "initContainers"])
def test_each_pod_of_an_indexed_job_reads_its_index(field):
    script = "if [ $((JOB_COMPLETION_INDEX % 3)) -eq 1 ]; then exit 42; fi"
    pod = {"restartPolicy": "Never", "containers": [{**CONTAINER, "command": ["true"]}]}
    pod[field] = [{"name": "work", "image": "busybox", "command": ["sh", "-c", script]}]
    spec = {"completions": 6, "parallelism": 3, "completionMode": "Indexed"}
    spec |= {"backoffLimitPerIndex": 0, "template": {"spec": pod}}
    with closing(Cluster()) as cluster:
        cluster.apply(manifest("batch/v1", "Job", spec=spec))
        cluster.run_for(120)
        status = cluster.object("job/a").status
    assert (status.completed_indexes, status.failed_indexes) == ("0,2,3,5", "1,4")


PIECES = ["sleep", "exit", "exec", "set", "if", "then", "else", "fi", "$((", "$(expr ", "1", "٣"]


@given(st.lists(st.sampled_from([*"'\"\\$()`;&|#\n N[]/-", *PIECES])))
def test_no_script_raises(pieces):
    result = interpret(["sh", "-c", "".join(pieces)], VARIABLES)
    assert result is None or (result.seconds >= 0 and 0 <= result.code < 256)


@pytest.mark.parametrize(("key", "phase"), [("command", "Succeeded"), ("args", "Running")])
def test_date_is_known_only_as_a_command(key, phase):
    assert first_pod_status(pod_with({key: ["date"]}, restartPolicy="Never"), 5)["phase"] == phase


@pytest.mark.parametrize(("value", "phase"), [("word", "Succeeded"), ("two words", "Running")])
def test_a_script_reads_only_plain_values(value, phase):
    fields = {"command": ["sh", "-c", 'test -n "$A"'], "env": [{"name": "A", "value": value}]}
    assert first_pod_status(pod_with(fields, restartPolicy="Never"), 5)["phase"] == phase


@pytest.mark.parametrize(("word", "phase"), [("sleep", "Failed"), ("python", "Running")])
def test_only_some_scripts_in_several_words_are_known(word, phase):
    pod = pod_with({"command": ["sh", "-c", word, "60"]}, restartPolicy="Never")
    assert first_pod_status(pod, 5)["phase"] == phase


def test_an_init_container_reads_its_variables():
    init = {
        "name": "init",
        "image": "app:1",
        "command": ["sh", "-c", "exit $CODE"],
        "env": [{"name": "CODE", "value": "7"}],
    }
    status = cluster_after(pod_with(initContainers=[init], restartPolicy="Never"), 5).read("pod/p")[
        "status"
    ]
    assert status["initContainerStatuses"][0]["state"]["terminated"]["exitCode"] == 7


@pytest.mark.parametrize(
    ("script", "remaining"), [("sleep 20", 1), ("sleep $DELAY", 1), ("sleep $FROM_THE_IMAGE", 0)]
)
def test_a_hook_has_only_the_variables_in_the_spec(script, remaining):
    pod = pod_with()
    pod["spec"]["containers"][0] |= {
        "env": [{"name": "DELAY", "value": "20"}],
        "lifecycle": {"preStop": {"exec": {"command": ["sh", "-c", script]}}},
    }
    cluster = cluster_after(pod, 5)
    cluster.delete("pod/p")
    cluster.run_for(15)
    assert len(cluster.read_all("pods")) == remaining
