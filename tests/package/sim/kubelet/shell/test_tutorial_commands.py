"""Printing, assumed durations and SIGTERM. tests/fidelity/timing compares with a real node."""

from math import inf

import pytest

from kcm_lite.sim.kubelet.shell.assumed import assumed_result
from kcm_lite.sim.kubelet.shell.commands import interpret
from kcm_lite.sim.waiting.wait import WaitError
from tests.support.library import JOB, WEB, job, new_cluster, web, with_pod_spec


@pytest.mark.parametrize(
    ("script", "result"),
    [
        ("date; echo hello", (0, 0)),
        ("echo failed >&2; exit 1", (0, 1)),
        ('printf "%s\\n" "$(date +%T)" `hostname`; sleep 5 2>/dev/null', (5, 0)),
        ("set -euo pipefail; exec 2>&1; false >/dev/null; sleep 5", (0, 1)),
        ("env ./server", None),
        ("ls /data", None),
        ("echo a > /dev/null/x", None),
        ("echo a >&3", None),
        ("sleep $(date +%S)", None),
        ("[ $(hostname) = db-0 ]", None),
        ("echo $(date; ./server)", None),
    ],
)
def test_printing_returns_immediately(script, result):
    assert interpret(["sh", "-c", script], {}) == result


@pytest.mark.parametrize(
    ("script", "result"),
    [
        ("./migrate; exit 1", (10, 1)),
        ("cd /app && ./migrate; exit 3", (10, 3)),
        ("pg_dump x | gzip > x.gz && sleep $N 2>/dev/null", (610, 0)),
        ("for i in 1 2; do ./step; done; exit 1", (10, 1)),
        ("./a || { echo no; exit 1; }; sleep 60", (70, 0)),
        ("./a --source b &> log; exit 1", (10, 1)),
        ("./a; ./b || exit 1", (10, 0)),
        ("if grep -q ERROR log; then exit 1; fi; [ -f lock ] && exit 2; true", (10, 0)),
        ("exec ./migrate; exit 1", (10, 0)),
        ("if ! ./a; then sleep 600; fi", (10, 0)),
        ("! ./a > log && sleep 600; true", (10, 0)),
        ("if ! grep -q ERROR log; then exit 0; fi; exit 1", (10, 0)),
        (': "${TOKEN:?}"; sleep 5', (15, 0)),
        ("N=1; sleep $N", (10, 0)),
        ("for i in 1 2; do ./try && exit 0; done; exit 1", None),
        ("trap 'exit 0' EXIT; exit 1", None),
        ("set -e; set +e; false; ./a", (10, 0)),
        ("set -e; set $OPTIONS; false; true", (10, 0)),
        ("set $OPTIONS; exit 1", (10, 1)),
        ("set -n; exit 1", None),
        ("sleep $((RANDOM % 5)); sleep 600", (610, 0)),
        ("set -o posix; sleep 600", (610, 0)),
        ("./migrate; exit $?", None),
        ("./a || true; " * 20 + "exit 1", None),
        ("./load && tail -f /dev/null", (inf, 0)),
        ("./load && tail -f /var/log/a", (inf, 0)),
        ("set -e; ./load; sleep infinity", (inf, 0)),
        ("set -e; ./load; while true; do ./poll; done", (inf, 0)),
        ("if ./load; then exec tail -f /dev/null; else exit 1; fi", (inf, 0)),
        ('if [ -z "$URL" ]; then exit 1; fi; ./load; sleep infinity', (inf, 0)),
        ('if [ "$DEBUG" = true ]; then sleep infinity; fi; ./migrate', (10, 0)),
        ("./load || tail -f /dev/null", (10, 0)),
        ("[ -e /done ] && exit 0; ./load; sleep infinity", (10, 0)),
        ("tail -f /dev/null & ./load", (10, 0)),
        ("set -e; while true; do ./try && break; done", (10, 0)),
        ("trap 'exit 0' USR1; ./load && sleep infinity", None),
        ("f() { ./a; }; exit 1", None),
        ("(./a); exit 1", None),
        ("source ./a; exit 1", None),
        ("case a in a) ./a;; esac; exit 1", None),
        ("./a <<EOF\nb\nEOF\nexit 1", None),
    ],
)
def test_only_the_unknown_commands_are_assumed(script, result):
    assert assumed_result(["sh", "-c", script], {"N": "600"}, 10) == result


def test_the_assumption_applies_to_jobs_and_init_containers():
    failing = job("./migrate; exit 1", backoffLimit=0)
    assert new_cluster(failing, job_duration=10).wait(JOB, "Failed") > 10
    assert new_cluster(job("pg_dump x; sleep 2h"), job_duration=10).wait(JOB) > 7210
    init = {"name": "init", "image": "app:1", "command": ["sh", "-c", "./setup; sleep 20"]}
    assert new_cluster(with_pod_spec(web(), initContainers=[init])).wait(WEB) > 20


def test_a_job_that_cannot_avoid_an_endless_command_never_completes():
    endless = job("./load && tail -f /dev/null")
    with pytest.raises(WaitError, match="never exits"):
        new_cluster(endless, job_duration=10).wait(JOB)
    assert new_cluster(job("./load || tail -f /dev/null"), job_duration=10).wait(JOB) > 10


SLEEPS = {"command": ["sleep", "3600"]}


@pytest.mark.parametrize(
    ("containers", "profile", "seconds", "codes"),
    [
        ([SLEEPS], {"readyAfter": 2}, 30, [137]),
        ([{}, SLEEPS, {"command": ["sleep", "20"]}], None, 30, [143, 137, 0]),
        ([{"command": ["sleep", "20"]}], None, 11, [0]),
        ([{"args": ["sleep", "3600"]}], None, 1, [143]),
        ([{"command": ["sh", "-c", "./load && sleep infinity"]}], None, 30, [137]),
        ([{"command": ["sh", "-c", "./serve || sleep infinity"]}], None, 1, [143]),
        ([SLEEPS], {"version": 2, "terminationGrace": 1}, 1, [143]),
        ([SLEEPS], {"terminationExitCode": 0}, 1, [0]),
        ([SLEEPS], {"version": 1}, 30, [137]),
        ([SLEEPS], {"version": 1, "terminationGrace": 1}, 1, [143]),
    ],
)
def test_process_1_ignores_sigterm(containers, profile, seconds, codes):
    named = [{"name": f"c{i}", "image": "app:1", **each} for i, each in enumerate(containers)]
    metadata = {"name": "p", "finalizers": ["example.com/keep"]}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {"containers": named}}
    cluster = new_cluster(pod, profile=profile, controllers=[])
    cluster.run_for(10)
    cluster.delete("pod/p")
    phase = "Failed" if any(codes) else "Succeeded"
    assert cluster.wait("pod/p", phase) == pytest.approx(seconds, abs=0.1)
    statuses = cluster.object("pod/p").status.container_statuses
    assert [status.state.terminated.exit_code for status in statuses] == codes
