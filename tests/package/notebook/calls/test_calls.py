"""`follow_calls`: what it records, what it leaves alone, and what it says about its limits."""

import io
import json
import pdb
import re
import sys

import pytest

from kcm_lite.api.apps import ReplicaSet
from kcm_lite.api.core import Pod
from kcm_lite.notebook import follow_calls, live, workload
from kcm_lite.notebook.calls import recorder, summaries
from kcm_lite.notebook.calls.names import go_functions
from kcm_lite.sim import Cluster, Sandbox
from kcm_lite.sim.manager.replicas import Replicas, manager_config
from kcm_lite.util import edits

THREE = ["replicaset", "deployment", "job"]
FAILS = "sleep 2; exit 1"
NO_OWNER = {"metadata": {"ownerReferences": None}}
RELABEL = {"metadata": {"labels": {"app": "other"}}}


def running(*manifests, **options):
    cluster = Cluster(**{"controllers": THREE, **options})
    cluster.apply(manifests)
    cluster.run_for(10)
    return cluster


def record(cluster, action, seconds=30, **options):
    with follow_calls(cluster, show=False, **options) as calls:
        action(cluster)
        cluster.run_for(seconds)
    return calls


def chains(calls):
    found, path = set(), []
    for row in calls.rows:
        path[row["depth"] :] = [row["name"]]
        found.add(" ".join(path))
    return found


def pod(cluster):
    return f"pod/{cluster.objects(Pod)[0].metadata.name}"


def replica_set(cluster):
    return f"rs/{cluster.objects(ReplicaSet)[0].metadata.name}"


def new_image(cluster):
    cluster.set_image("deployment/web", {"app": "app:2"})


def scale_during_a_rollout(cluster):
    cluster.set_image("deployment/web", {"app": "app:2"})
    cluster.run_for(0.5)
    cluster.scale("deployment/web", 12)


def roll_back(cluster):
    new_image(cluster)
    cluster.run_for(10)
    annotations = {"deprecated.deployment.rollback.to": "0"}
    cluster.patch("deployment/web", {"metadata": {"annotations": annotations}})


def delete_in_the_foreground(cluster):
    cluster.delete("deployment/web", propagation="Foreground")


def delete_everything(cluster):
    for name in (replica_set(cluster), "deployment/web", "job/task"):
        cluster.delete(name)


def start_manager(cluster):
    Replicas(cluster, 1, config=manager_config("--controllers=replicaset,deployment,job"))


def stall(cluster):
    cluster.inject({"fault": "callError", "error": "internal", "resource": "pods", "times": 99})
    cluster.patch("deployment/web", {"spec": {"progressDeadlineSeconds": 1}})
    new_image(cluster)


def apply(kind, **spec):
    return lambda cluster: cluster.apply(workload(kind, "new", **spec))


def expire(**options):
    job = apply("Job", command="sleep 1", ttlSecondsAfterFinished=5)
    return record(running(controllers=["job", "ttl-after-finished"]), job, **options)


def named(calls, name):
    return [row for row in calls.rows if row["name"] == name]


RS, DEPLOYMENT = (workload(kind, "web", replicas=4) for kind in ("ReplicaSet", "Deployment"))
RECREATE = workload("Deployment", "web", replicas=2, strategy={"type": "Recreate"})
JOB = workload("Job", "task", command="sleep 100", parallelism=2)
FAIL_JOB = {"rules": [{"action": "FailJob", "onExitCodes": {"operator": "In", "values": [1]}}]}
INDEXED = {"completionMode": "Indexed", "completions": 2, "parallelism": 2}
CLAIM = "syncReplicaSet claimPods ClaimPods ClaimObject"
CLAIM_SETS = "syncDeployment getReplicaSetsForDeployment ClaimReplicaSets ClaimObject"
STORIES = {
    "startup": ([], start_manager, "Run leaderElectAndRun RunControllers Run"),
    "adoption": ([RS], lambda c: c.patch(pod(c), NO_OWNER), f"{CLAIM} AdoptPod PatchPod"),
    "release": ([RS], lambda c: c.patch(pod(c), RELABEL), f"{CLAIM} ReleasePod PatchPod"),
    "minReadySeconds": (
        [],
        apply("ReplicaSet", minReadySeconds=3),
        "updatePod enqueueRSAfter AddAfter",
    ),
    "adopted ReplicaSet": (
        [DEPLOYMENT],
        lambda c: c.patch(replica_set(c), NO_OWNER),
        f"{CLAIM_SETS} AdoptReplicaSet PatchReplicaSet",
    ),
    "released ReplicaSet": (
        [DEPLOYMENT],
        lambda c: c.patch(replica_set(c), RELABEL),
        f"{CLAIM_SETS} ReleaseReplicaSet",
    ),
    "new Deployment": ([], apply("Deployment"), "addDeployment enqueue Add"),
    "Recreate": (
        [RECREATE],
        new_image,
        "syncDeployment rolloutRecreate scaleUpNewReplicaSetForRecreate scaleReplicaSet",
    ),
    "pause": (
        [DEPLOYMENT],
        lambda c: c.rollout.pause("deployment/web"),
        "syncDeployment sync scale FindActiveOrLatest",
    ),
    "proportions": (
        [DEPLOYMENT],
        scale_during_a_rollout,
        "syncDeployment sync scale GetReplicaSetProportion",
    ),
    "rollback": ([DEPLOYMENT], roll_back, "syncDeployment rollback rollbackToTemplate"),
    "stalled": (
        [DEPLOYMENT],
        stall,
        "syncDeployment rolloutRolling syncRolloutStatus requeueStuckDeployment enqueueRateLimited",
    ),
    "terminating": ([DEPLOYMENT], delete_in_the_foreground, "syncDeployment syncStatusOnly"),
    "deletions": ([DEPLOYMENT, JOB], delete_everything, "syncOrphanPod handleSingleOrphanPod"),
    "suspended Job": (
        [JOB],
        lambda c: c.patch("job/task", {"spec": {"suspend": True}}),
        "syncJob manageJob DeletePod",
    ),
    "orphan of a Job": (
        [JOB],
        lambda c: c.patch(pod(c), NO_OWNER),
        "syncJob getPodsForJob ClaimPods ClaimObject AdoptPod CanAdopt",
    ),
    "deadline": (
        [],
        apply("Job", command="sleep 100", activeDeadlineSeconds=5),
        "syncJob deleteActivePods DeletePod",
    ),
    "failure policy": (
        [],
        apply("Job", command=FAILS, podFailurePolicy=FAIL_JOB),
        "syncJob getFailJobMessage matchPodFailurePolicy",
    ),
    "retry": ([], apply("Job", command=FAILS), "syncJob manageJob enqueueSyncJobWithDelay"),
    "indexes": ([], apply("Job", command="sleep 1", **INDEXED), "syncJob newSuccessCondition"),
    "backoff per index": (
        [],
        apply("Job", command=FAILS, backoffLimitPerIndex=1, **INDEXED),
        "syncJob manageJob getRemainingTimePerIndex",
    ),
}


@pytest.fixture(scope="module")
def stories():
    recorded = {}
    for name, (before, action, _) in STORIES.items():
        cluster = running(*before, controllers=[] if name == "startup" else THREE)
        recorded[name] = cluster, record(cluster, action)
    return recorded


@pytest.mark.slow
@pytest.mark.parametrize("name", STORIES)
def test_a_story_shows_its_chain_and_is_not_changed_by_recording(stories, name):
    before, action, chain = STORIES[name]
    cluster, calls = stories[name]
    assert chain in chains(calls)
    assert [row for row in calls.rows if summaries.UNKNOWN in row.values()] == []
    plain = running(*before, controllers=[] if name == "startup" else THREE)
    action(plain)
    plain.run_for(30)
    assert cluster.trace.records == plain.trace.records


def test_the_stories_reach_every_function_that_a_tree_can_show(stories):
    shown = {(row["file"], row["name"]) for _, calls in stories.values() for row in calls.rows}
    for more in (
        record(running(RS), lambda c: c.scale("rs/web", 1)),
        record(running(DEPLOYMENT, JOB), delete_everything, 1, workers=True),
        expire(unfold="processJob"),
    ):
        shown |= {(row["file"], row["name"]) for row in more.rows}
    assert {(row.file, row.name) for row in go_functions() if row.callers} - shown == set()


def test_every_summary_belongs_to_a_function_that_a_tree_can_show():
    names = {name for row in go_functions() if row.callers for name in (row.name, row.full_name)}
    assert {*summaries.CONDITIONS, *summaries.ARGUMENTS, *summaries.RESULTS} - names == set()


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["StatefulSet", "DaemonSet"])
def test_a_tracker_resumes_after_the_recording(kind):
    def run(recording):
        manifest = workload(kind, "web")
        if kind == "StatefulSet":
            manifest["spec"] |= {"replicas": 25, "podManagementPolicy": "Parallel"}
        cluster = running(manifest, controllers=None, nodes=25)
        cluster.set_image(f"{kind}/web", {"app": "app:2"})
        cluster.run_for(3)
        if recording:
            record(cluster, lambda c: None, 5)
        else:
            cluster.run_for(5)
        cluster.run_for(10)
        return cluster.trace.records

    assert run(recording=True) == run(recording=False)


def test_a_script_prints_the_tree_with_its_arguments_and_results(capsys):
    cluster = running(RS, controllers=["replicaset"])
    with follow_calls(cluster) as calls:
        cluster.scale("rs/web", 7)
        cluster.run_for(0.5)
    text = capsys.readouterr().out
    assert text == f"{calls}\n"
    for line in (
        " 10.002 s  ReplicaSet: updateRS(web: spec)",
        "             manageReplicas(4 active, 7 desired)",
        "               slowStartBatch(3) -> 3",
        "                 CreatePods() in batch 1",
        " 10.012 s        CreatePods() [create Pod] ×2 in batch 2 ...",
        "                     createPods() [create Pod]",
    ):
        assert line in text.splitlines()
    assert re.search(r"ClaimObject\(web-\w+ and others\) -> owned ×4 \.\.\.", text)
    assert [row["name"] for row in calls.rows].count("CreatePods") == 3
    assert calls.rows[0] == {
        "time": 10.002,
        "depth": 0,
        "name": "updateRS",
        "file": "pkg/controller/replicaset/replica_set.go",
        "arguments": "web: spec",
        "result": "",
        "controller": "ReplicaSet",
        "requests": 0,
        "python": "kcm_lite.controllers.replicaset.handlers.update_rs",
    }


@pytest.mark.parametrize(("kind", "field"), [("ReplicaSet", "replicas"), ("Job", "parallelism")])
def test_slow_start_shows_its_batches_and_observes_each_pod_that_it_did_not_create(kind, field):
    text = str(record(running(), apply(kind, **{field: 11}), 0.5))
    batches = re.findall(r"(?:×(\d) )?in batch (\d)", text)
    assert batches == [("", "1"), ("2", "2"), ("4", "3"), ("4", "4")]

    quota = {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "two"}}
    cluster = running(quota | {"spec": {"hard": {"pods": "2"}}})
    text = str(record(cluster, apply(kind, **{field: 10}), 0.1))
    assert "-> error in batch 2" in text and "batch 3" not in text
    assert re.search(r"CreationObserved\(\) ×8\n +LowerExpectations\(add 1, del 0\)", text)


def test_workers_surround_the_same_syncs_in_the_same_order():
    plain = record(running(DEPLOYMENT), new_image, 1)
    cluster = running(DEPLOYMENT)
    calls = record(cluster, new_image, 1, workers=True)
    loops = {
        " ".join(child.function.name for child in root.children)
        for root in calls._roots
        if root.function.name == "processNextWorkItem"
    }
    assert {"Get syncReplicaSet Forget Done", "Get syncDeployment handleErr Done"} <= loops
    assert all(re.fullmatch(r"Get sync\w+ \w+ Done", loop) for loop in loops)
    for step in ("Forget", "AddRateLimited"):
        assert f"processNextWorkItem handleErr {step}" in chains(calls)
    syncs = [row for row in plain.rows if row["name"] in ("syncReplicaSet", "syncDeployment")]
    assert {row["depth"] for row in syncs} == {0} and not named(plain, "Get")
    assert [(row["time"], row["controller"]) for row in named(calls, "processNextWorkItem")] == [
        (row["time"], row["controller"]) for row in syncs
    ]
    assert calls.notes == []


def code_of(calls, name):
    """Return the code that the first call with this name ran, and the code that it skipped."""
    data = calls.data()
    pending = list(data["lines"])
    while data["functions"][pending[0]["function"]]["name"] != name:
        pending[:1] = pending[0].get("children", [])
    ran, dimmed = [], []
    for source, skipped in data["paths"][pending[0]["path"]]:
        for index, line in enumerate(data["sources"][source].splitlines()):
            (dimmed if index in skipped else ran).append(line.strip())
    return ran, dimmed


@pytest.mark.parametrize("fails", [False, True])
def test_a_call_has_the_lines_of_its_parts_and_closures_across_awaits(fails):
    cluster = running(RS)
    if fails:
        cluster.inject({"fault": "callError", "error": "internal", "resource": "pods"})
    calls = record(cluster, lambda c: c.scale("rs/web", 7), 0.1, workers=True)

    ran, dimmed = code_of(calls, "manageReplicas")
    assert {"if active < desired:", "left -= size", "nonlocal left", ")", "return error"} <= set(
        ran
    )
    assert "return None" in dimmed
    assert {"except (StatusError, OSError) as error:", "raise"} <= set(ran if fails else dimmed)
    assert not any("def delete_surplus" in line for line in ran + dimmed)

    ran, dimmed = code_of(calls, "processNextWorkItem")  # it was waiting before the block
    assert {"key = await queue.get()", "finally:", "queue.done(key)"} <= set(ran)
    assert "queue.add_rate_limited(key)" in (ran if fails else dimmed)
    assert {"else:", "queue.forget(key)"} <= set(dimmed if fails else ran)


@pytest.mark.slow
def test_a_child_has_the_line_that_led_to_it_even_from_another_task(stories):
    found = set()
    for _, calls in stories.values():
        data = calls.data()
        pending = list(data["lines"])
        for line in pending:
            children = line.get("children", [])
            pending += children
            sites = data["sites"][line["sites"]]
            others = {child["function"] for child in children} - {line["function"]}
            assert others <= {child for child, _, _ in sites}
            for child, position, index in sites:
                source, skipped = data["paths"][line["path"]][position]
                assert index not in skipped
                code = data["sources"][source].splitlines()[index]
                found.add((data["functions"][child]["name"], code.partition("(")[0].strip()))
    assert ("CreatePodsWithGenerateName", "await jc.pod_control.create_pods") in found
    assert ("CreatePods", "errors = await _run_batch") in found


@pytest.mark.slow
def test_every_recorded_function_has_its_source(stories):
    sources = {text for _, calls in stories.values() for text in calls.data()["sources"]}
    assert [text for text in sources if "def " not in text] == []


def test_only_the_leader_makes_descriptors():
    calls = record(running(controllers=[]), lambda c: Replicas(c, 2, config=manager_config()), 1)
    names = [row["name"] for row in calls.rows]
    assert names.count("NewControllerDescriptors") == 1
    assert names.index("acquire") < names.index("NewControllerDescriptors")


@pytest.mark.parametrize("flag", ["--leader-elect=true", "--leader-elect=false"])
@pytest.mark.parametrize("signal", [None, "terminate", "kill"])
def test_run_blocks_until_the_manager_exits(flag, signal):
    def start(cluster):
        replicas = Replicas(cluster, 1, config=manager_config("--controllers=job", flag))
        cluster.run_for(1)
        if signal:
            getattr(replicas, signal)(*replicas.running())

    calls = record(running(controllers=[]), start, 1)
    results = [row["result"] for row in named(calls, "Run") + named(calls, "RunControllers")]
    assert results == ["" if signal else "still running"] * 3


def test_calls_that_upstream_always_makes_are_there(stories):
    assert "addJob enqueueSyncJobImmediately AddAfter Add" in chains(stories["retry"][1])
    assert named(stories["retry"][1], "AddAfter")[0]["arguments"] == "default/new, 0 s"
    _, calls = stories["rollback"]
    found = named(calls, "getNewReplicaSet")
    assert len(found) == len(named(calls, "getAllReplicaSetsAndSyncRevision"))
    assert found[0]["result"] == "nil"
    assert {row["requests"] for row in named(calls, "rollback")} == {0}
    assert {row["requests"] for row in named(calls, "rollbackToTemplate")} == {1}


def test_the_ttl_controller_is_shown_on_request():
    plain = expire()
    assert not named(plain, "processJob") and 'unfold="processJob"' in plain.notes[-1]
    calls = expire(unfold="processJob")
    assert "processJob processTTL AddAfter" in chains(calls)
    assert "[get Job, delete Job]" in str(calls) and calls.notes == []


def test_a_job_whose_command_has_an_unknown_duration_names_the_remedy():
    job = apply("Job", command="compute-pi --digits 2000")
    (note,) = record(running(), job).notes
    assert re.fullmatch(r"Job/new: the duration .* is unknown, .*\(job_duration=10\)\.", note)
    calls = record(running(job_duration=10), job)
    assert calls.notes == [] and named(calls, "recordJobFinished")
    assert record(running(job_duration=10), job, 5).notes == []


def test_a_debugger_ends_the_recording_with_a_note():
    def debug(cluster):
        cluster.scale("rs/web", 5)
        cluster.run_for(0.5)
        commands = io.StringIO("continue\n")
        pdb.Pdb(stdin=commands, stdout=io.StringIO(), nosigint=True, readrc=False).set_trace()

    before = sys.gettrace()
    (note,) = record(running(RS), debug).notes
    assert re.match(r"Recording stopped after the call at 10\.\d+ s, .* debugger", note)
    assert sys.gettrace() is before


def test_unfold_opens_only_the_way_to_a_function():
    calls = record(running(RS), lambda c: c.scale("rs/web", 3), 1, unfold="getPodsToDelete")
    text = str(calls)
    assert "getPodsRankedByRelatedPodsOnSameNode" in text and "ClaimObject" not in text
    assert "syncReplicaSet(default/web) [update ReplicaSet status] ..." in text


def test_an_error_is_shown_where_it_arose_and_its_retries_stay_apart():
    cluster = running(controllers=["replicaset"])
    cluster.inject({"fault": "callError", "error": "internal", "resource": "pods", "times": 99})
    text = str(record(cluster, apply("ReplicaSet"), 3))
    assert re.search(r"createPods\(\) -> error: \w", text)
    assert "CreatePods() -> error in batch 1\n" in text
    assert "syncReplicaSet(default/new) -> error" in text
    assert "When(per key) -> 1.28 s" in text


def test_an_error_of_another_controller_is_no_root_and_the_controller_is_named():
    cluster = running(controllers=None)
    cluster.inject({"fault": "callError", "error": "internal", "resource": "pods", "times": 2})
    calls = record(cluster, apply("StatefulSet"))
    assert {row["name"] for row in calls.rows if row["depth"] == 0} == {"addPod", "updatePod"}
    assert "Not shown: statefulset-controller" in calls.notes[0]


def test_a_rollout_with_every_controller_running_has_no_notes():
    assert record(running(DEPLOYMENT, controllers=None), new_image).notes == []


def test_the_job_controller_of_1_22_is_shown():
    calls = record(running(release="1.22"), apply("Job", command=FAILS))
    assert "syncJob manageJob CreatePodsWithGenerateName createPods" in chains(calls)


def test_a_long_run_stops_recording_and_continues(monkeypatch, capsys):
    monkeypatch.setattr(recorder, "MAX_CALLS", 100)
    cluster = running(DEPLOYMENT)
    calls = record(cluster, new_image)
    assert 95 < len(calls.rows) <= 100
    assert re.match(r"Recording stopped at 10\.0\d\d s, at the limit", capsys.readouterr().out)
    assert cluster.object("deployment/web").status.updated_replicas == 4


def test_a_sync_that_crosses_the_edge_of_the_block_says_so():
    cluster = running(RS)
    first = record(cluster, lambda c: c.scale("rs/web", 30), 0.02)
    assert "syncReplicaSet(default/web) -> still running" in str(first)
    second = record(cluster, lambda c: None, 1)
    assert second.notes == [
        "syncReplicaSet began before the block, so its earlier calls are missing."
    ]
    assert "syncReplicaSet manageReplicas slowStartBatch CreatePods" in chains(second)


def test_another_cluster_is_not_recorded_and_an_empty_tree_says_why():
    cluster, other = running(), running()
    calls = record(cluster, lambda _: (other.apply(RS), other.run_for(5)))
    assert calls.rows == [] and "No calls were recorded" in str(calls)


@pytest.mark.slow
def test_a_function_that_was_not_called_is_reported():
    calls = record(running(RS), lambda c: c.scale("rs/web", 5), unfold="getPodsToDelete")
    assert calls.notes == ["The recording has no call of getPodsToDelete."]
    either = ["getPodsToDelete", "slowStartBatch"]
    assert record(running(RS), lambda c: c.scale("rs/web", 5), unfold=either).notes == []


def test_no_value_of_a_secret_appears():
    value = "hunter2-hunter2"
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "db"}}
    cluster = running(secret | {"stringData": {"password": value}})
    # An error quotes what was rejected, and here that is the value itself.
    quota = {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": value}}
    cluster.apply(quota | {"spec": {"hard": {"pods": "0"}}})
    calls = record(cluster, apply("ReplicaSet"), 1)
    assert "exceeded quota" in str(calls)
    assert value not in f"{calls}{calls.rows}{calls._repr_html_()}"


def test_markup_in_a_run_stays_data():
    cluster = running(controllers=[])
    flag = "--cluster-name=</script><img src=x>"
    html = record(cluster, lambda c: manager_config(flag))._repr_html_()
    data = json.loads(re.search(r'class="kcm-data">(.*?)</script>', html)[1])
    assert data["lines"][0]["arguments"].endswith(flag) and "<img" not in html


def test_an_exception_ends_the_recording_and_still_shows_the_tree(capsys):
    cluster, before = running(RS), sys.gettrace()
    with pytest.raises(KeyError), follow_calls(cluster):
        cluster.scale("rs/web", 5)
        cluster.run_for(1)
        raise KeyError
    assert "manageReplicas" in capsys.readouterr().out
    assert sys.gettrace() is before and not edits.FAST_PATHS_BYPASSED


def test_an_edited_function_is_recorded_even_with_renamed_arguments():
    source = """#| export controllers.replicaset.handlers
def add_rs(rsc, renamed, initial=False):
    rsc.queue.add(object_key(renamed))
"""
    try:
        live.SESSION.apply(source, "<edit>")
        calls = record(running(), apply("ReplicaSet"))
    finally:
        live.SESSION.restore()
    assert "addRS(?)" in str(calls) and "syncReplicaSet manageReplicas" in chains(calls)


@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("manageReplica", 'unknown Go function "manageReplica"; did you mean "manageReplicas"'),
        ("processNextWorkItem", 'trees do not show "processNextWorkItem" unless .* workers=True'),
        ("waitingLoop", 'trees do not show "waitingLoop"; see'),
        ("syncHandler", 'use "syncReplicaSet" or "syncJob" or "syncDeployment"'),
    ],
)
def test_a_wrong_name_is_rejected_before_the_block_runs(name, message):
    with pytest.raises(ValueError, match=message), follow_calls(running(), unfold=name):
        pytest.fail("the block ran")


def test_a_sandbox_and_a_nested_block_are_rejected():
    with pytest.raises(TypeError, match="use step_through"), follow_calls(Sandbox()):
        pass
    cluster = running()
    with pytest.raises(RuntimeError, match="already"), follow_calls(cluster), follow_calls(cluster):
        pass
    assert not edits.FAST_PATHS_BYPASSED


@pytest.mark.slow
def test_no_handler_sends_a_request_in_a_rolling_update():
    with Cluster(controllers=["deployment", "replicaset"]) as cluster:
        cluster.apply(workload("Deployment", "web", replicas=10))
        cluster.run_for(10)
        with follow_calls(cluster, show=False) as calls:
            cluster.set_image("deployment/web", {"app": "app:2"})
            cluster.run_for(30)
    requests = {}
    for row in calls.rows:
        if row["depth"] == 0:
            root = row["name"]
        requests[root] = requests.get(root, 0) + row["requests"]
    assert {name for name, sent in requests.items() if sent} == {"syncDeployment", "syncReplicaSet"}
    assert requests["deletePod"] == 0
