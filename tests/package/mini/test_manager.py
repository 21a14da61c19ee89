"""Leader election, unsupported features, and the package's independence."""

import ast
import shutil
import subprocess
import sys

import pytest

from kcm_lite.mini.controller import Controller
from kcm_lite.mini.manager import run
from kcm_lite.mini.options import CONTROLLERS, new_config
from kcm_lite.notebook import compare_stories, workload
from kcm_lite.sim import sandbox as sandboxes
from kcm_lite.sim.faults.types import CallError
from tests.support.tools import ROOT

FOLDER = ROOT / "kcm_lite/mini"


def holder(sandbox):
    lease = sandbox.object("lease/kube-controller-manager", namespace="kube-system")
    return lease.spec.holder_identity


def messages(sandbox, identity):
    return [text for _, who, text in sandbox.log if who == identity]


@pytest.fixture
def two_managers(sandbox):
    sandbox.start(run, new_config()).run_for(1)
    sandbox.start(run, new_config()).apply(workload("ReplicaSet", "web", replicas=2))
    sandbox.run_for(60)
    return sandbox


def test_the_leader_logs_its_startup(two_managers):
    assert messages(two_managers, "manager-1")[:2] == [
        "Became the leader as manager-1",
        f"Caches have synced; starting {5 * len(CONTROLLERS)} workers",
    ]


def test_a_standby_only_reads_the_lease(two_managers):
    sent = {(r.method, r.path) for r in two_managers.requests if r.identity == "manager-2"}
    assert [(method, path.split("/")[-2]) for method, path in sent] == [("GET", "leases")]
    (message,) = messages(two_managers, "manager-2")
    assert message.startswith("Standing by, because manager-1 holds the Lease")
    assert two_managers.created("pods") == 2


def test_a_leader_survives_a_short_outage(two_managers):
    two_managers.inject(CallError(error="unreachable", lasts=7))
    two_managers.run_for(60)
    assert (holder(two_managers), len(two_managers.manager.processes)) == ("manager-1", 2)


FAIL_ON_42 = {"action": "FailJob", "onExitCodes": {"operator": "In", "values": [42]}}


@pytest.mark.parametrize(
    "spec",
    [
        {"completionMode": "Indexed", "completions": 2},
        {"suspend": True},
        {"podFailurePolicy": {"rules": [FAIL_ON_42]}},
        {"podReplacementPolicy": "Failed"},
        {"managedBy": "example.com/other"},
    ],
    ids=lambda spec: next(iter(spec)),
)
def test_an_unsupported_job_is_left_alone_and_reported_once(sandbox, spec):
    sandbox.start(run, new_config("--leader-elect=false")).apply(workload("Job", "job", **spec))
    before, field = sandbox.read("job/job"), f"spec.{next(iter(spec))}"
    sandbox.run_for(10)
    sandbox.inject({"fault": "crashManager"})
    sandbox.run_for(60)
    assert (sandbox.read("job/job"), sandbox.created("pods")) == (before, 0)
    (event,) = sandbox.read_all("events")
    assert (event["type"], event["reason"]) == ("Warning", "Unsupported")
    assert event["firstTimestamp"] == "2026-01-01T00:00:00Z"
    reference = {"apiVersion": "batch/v1", "kind": "Job", "namespace": "default", "name": "job"}
    assert event["involvedObject"] == reference | {"uid": before["metadata"]["uid"]}
    assert field in event["message"]
    assert messages(sandbox, "manager-1")[1:] == [
        f"Job default/job: {event['message']}",
        f"Job default/job: created Event default/{event['metadata']['name']}",
    ]
    assert messages(sandbox, "manager-2") == messages(sandbox, "manager-1")[:-1]


def test_each_version_of_an_unsupported_job_gets_an_event_in_its_namespace(sandbox):
    sandbox.ensure_namespace("shop")
    job = workload("Job", "job", suspend=True, completionMode="Indexed", completions=2)
    job["metadata"]["namespace"] = "shop"
    sandbox.start(run, new_config("--leader-elect=false")).apply(job)
    sandbox.run_for(1)
    sandbox.patch("job/job", {"spec": {"suspend": False}}, namespace="shop")
    sandbox.run_for(1)
    events = sandbox.read_all("events", namespace="shop")
    assert [event["message"].split("support ")[1] for event in events] == [
        "spec.completionMode, spec.suspend",
        "spec.completionMode",
    ]


def test_only_the_http_side_imports_other_packages():
    outside = {}
    for path in FOLDER.glob("*.py"):
        for node in ast.walk(ast.parse(path.read_bytes())):
            names = [alias.name for alias in node.names] if isinstance(node, ast.Import) else []
            if isinstance(node, ast.ImportFrom):
                assert node.level <= 1
                names = [] if node.level else [node.module]
            for name in {name.split(".")[0] for name in names} - sys.stdlib_module_names:
                outside.setdefault(path.name, set()).add(name)
    assert outside == {
        "connection.py": {"aiohttp", "yaml"},
        "login.py": {"yaml"},
        "probes.py": {"aiohttp"},
    }


def test_a_renamed_copy_imports_with_only_the_standard_library(tmp_path):
    shutil.copytree(FOLDER, tmp_path / "mine")
    code = "import mine.manager, mine.options; mine.options.new_config()"
    subprocess.run([sys.executable, "-S", "-E", "-c", code], cwd=tmp_path, check=True)


@pytest.mark.slow
def test_compare_stories_agrees_for_the_shipped_manager(capsys):
    compare_stories(run, new_config)
    output = capsys.readouterr().out
    assert "12 of 12 stories" in output
    assert max(map(len, output.splitlines())) <= 80


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "replacement", "detail"),
    [
        ("expectations.Expectations.satisfied", lambda self, key: True, "full:  10 created"),
        ("job.desired_pods", lambda job, active: job["oops"], "yours: KeyError: 'oops'"),
    ],
)
def test_compare_stories_explains_a_bug(capsys, monkeypatch, name, replacement, detail):
    monkeypatch.setattr(f"kcm_lite.mini.{name}", replacement)
    before = dict(sandboxes._open)
    compare_stories(run, new_config)
    output = capsys.readouterr().out
    assert " NO\n" in output
    assert detail in output
    assert max(map(len, output.splitlines())) <= 80
    assert sandboxes._open == before


def test_retries_of_a_blocked_replica_set_do_not_multiply(sandbox):
    quota = {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "pods"}}
    sandbox.apply(quota | {"spec": {"hard": {"pods": "0"}}})
    sandbox.start(run, new_config("--leader-elect=false")).apply(workload("ReplicaSet", "web"))
    sandbox.run_for(2 * 3600)
    in_second_hour = [r for r in sandbox.requests if r.code == 403 and r.time > 3600]
    assert 3 <= len(in_second_hour) <= 12  # the backoff is 1,000 seconds by now


def test_an_unknown_kind_is_found_after_the_lease_is_taken(sandbox):
    config = new_config(known={"toy": lambda *parts: Controller(*parts, "Unheard", None)})
    with pytest.raises(KeyError, match="Unheard"):
        sandbox.start(run, config).run_for(1)
    assert sandbox.read("lease/kube-controller-manager")["spec"]["holderIdentity"]


def test_a_busy_controller_leaves_the_tokens_of_the_others(sandbox):
    sandbox.start(run, new_config("--kube-api-qps=0.1", "--kube-api-burst=5"))
    sandbox.apply(workload("ReplicaSet", "web", replicas=20))
    sandbox.run_for(1)
    before = sandbox.created("pods")
    sandbox.apply(workload("Job", "report"))
    sandbox.run_for(1)
    assert sandbox.created("pods") == before + 1 < 20
