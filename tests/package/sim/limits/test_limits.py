"""Input past a limit is refused before it costs anything, and input at the limit still works.

Where a test has to run up to a limit, it lowers that limit.
"""

import re
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest

from kcm_lite import Cluster, LimitError, Sandbox, WaitError, run_scenario
from kcm_lite.api.codec.yamlreader import DEEPEST, LARGEST
from kcm_lite.cli import main
from kcm_lite.mini.manager import run
from kcm_lite.mini.options import new_config
from kcm_lite.notebook.grading import archives
from kcm_lite.sim.arguments.rules import MAX_NODES, checks_arguments
from kcm_lite.sim.input.check import BadInput
from kcm_lite.sim.limits import pods, replicasets, runs
from kcm_lite.sim.manifests.reading import read_manifest
from kcm_lite.sim.scenario.parse import MOST_NODES, Scenario
from kcm_lite.sim.scenario.steps import Step
from kcm_lite.workbook import transfer
from tests.support.caps import capped
from tests.support.manifests import (
    autoscaler,
    config_map,
    cron_job,
    daemon_set,
    deployment,
    job,
    manifest,
    replica_set,
    stateful_set,
)
from tests.support.simulate import edited, pod_spec, save, simulate, simulate_scenario, upgrade
from tests.support.tools import ROOT

MILLION = 10**6


@pytest.fixture(autouse=True)
def _capped(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with capped():
        yield


def assert_refused(report, *parts):
    assert (report.code, report.out) == (2, "")
    assert all(part in report.err for part in parts), report.err


def test_the_reference_has_the_limits_of_the_code():
    page = Path(ROOT, "book/reference/limits.md").read_text(encoding="utf-8")
    limits = {
        "Pods at": f"{pods.MAX_PODS:,}",
        "Scheduled runs": f"{runs.MAX_RUNS:,} ",
        "ReplicaSets": f"{replicasets.MAX_UNSELECTED} ",
        "Generated nodes": f"{MOST_NODES:,} in a command or a scenario, and {MAX_NODES:,} ",
        "A YAML": f"{LARGEST >> 20} MB",
        "Nesting": f"{DEEPEST} levels",
        "A reader's": f"{transfer.MAX_BYTES // MILLION} MB",
        "A class's": f"{archives.MAX_FILES:,} files, {archives.MAX_BYTES // MILLION:,} MB",
    }
    for subject, limit in limits.items():
        assert re.search(rf"^\| {subject}[^|]*\| {limit}", page, re.MULTILINE), subject


# ---- a fixed pod-template-hash


def with_hash(value="abc", *, in_selector=True):
    raw = deployment(2)
    labels = {"app": "web", "pod-template-hash": value}
    raw["spec"]["template"]["metadata"] = {"labels": labels}
    return edited(raw, "spec", selector={"matchLabels": labels}) if in_selector else raw


@pytest.mark.parametrize("options", [[], ["--until", "30d"]])
def test_a_fixed_hash_is_stuck_and_the_other_workloads_finish(options):
    report = simulate([with_hash(), deployment(name="api")], "--fail-on", "stuck", *options)
    assert report.code == 1
    assert report.verdict("Deployment/web")["state"] == "stuck"
    assert report.verdict("Deployment/api")["state"] == "finished"
    assert "ReplicaSets without end" in report.err and "pod-template-hash=abc" in report.err


def test_wait_names_a_fixed_hash():
    cluster = Cluster()
    cluster.apply(with_hash())
    with pytest.raises(WaitError, match=r"is stuck: .* without end .* pod-template-hash=abc"):
        cluster.wait("deployment/web")
    cluster.run_for("1d")
    assert cluster.created("replicasets") == 5


def test_wait_names_a_fixed_hash_under_the_small_manager():
    with Sandbox().start(run, new_config()) as sandbox:
        sandbox.apply(with_hash())
        with pytest.raises(WaitError, match="pod-template-hash=abc"):
            sandbox.wait("deployment/web", timeout=10)


def test_a_dump_of_a_cluster_that_loops_on_a_fixed_hash_is_stuck():
    web = edited(with_hash(), "metadata", uid="web") | {"status": {"observedGeneration": 1}}
    sets = []
    for i in range(replicasets.MAX_UNSELECTED + 2):
        spec = with_hash(f"hash{i}")["spec"]
        raw = replica_set(0, f"web-{i}", selector=spec["selector"], template=spec["template"])
        sets.append(edited(raw, "metadata", uid=f"set-{i}", labels=spec["selector"]["matchLabels"]))
    owner = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web", "uid": "web"}
    newest = edited(sets.pop(), "metadata", ownerReferences=[owner | {"controller": True}])
    report = simulate([web, *sets, newest])
    assert report.code == 0
    assert report.verdict("Deployment/web")["state"] == "stuck"


def test_a_hash_works_in_the_template_and_in_a_selector_that_it_matches():
    cluster = Cluster()
    cluster.apply(with_hash(in_selector=False))
    for version in range(2, 9):
        cluster.wait("deployment/web")
        cluster.set_image("deployment/web", f"app:{version}")
    first = min(cluster.writes_to("replicasets"), key=lambda write: write.t).new
    report = simulate([with_hash(first.metadata.labels["pod-template-hash"])])
    assert report.verdict("Deployment/web")["state"] == "finished"


# ---- pods


def replication_controller(replicas):
    raw = replica_set(replicas, selector={"app": "web"})
    return raw | {"apiVersion": "v1", "kind": "ReplicationController"}


def parallel_job(count):
    return job(parallelism=count)


def quota(**hard):
    return manifest("v1", "ResourceQuota", spec={"hard": hard})


@pytest.mark.parametrize(
    "build", [deployment, replica_set, replication_controller, stateful_set, parallel_job]
)
@pytest.mark.parametrize("kind", [Cluster, Sandbox])
def test_a_workload_can_have_200_000_pods_and_no_more(kind, build):
    cluster = kind()
    with pytest.raises(LimitError, match=r"needs 200,001 pods, .* at most 200,000; lower spec"):
        cluster.apply(build(200_001))
    assert not cluster.read_all(build(1)["kind"])
    cluster.apply(build(200_000))
    cluster.apply(edited(build(200_000), "metadata", labels={"applied": "again"}))


def test_workloads_add_up_until_one_is_scaled_down_or_deleted():
    cluster = Cluster()
    cluster.apply([deployment(150_000), stateful_set(50_000)])
    cluster.run_for(0.1)  # the Deployment's ReplicaSet does not count twice
    assert cluster.created("replicasets") == 1
    with pytest.raises(LimitError, match="needs 1 pod, 200,001 together"):
        cluster.apply(job(), namespace="other")
    with pytest.raises(LimitError):
        cluster.scale("statefulset/db", 50_001)
    with pytest.raises(LimitError):
        cluster.patch("statefulset/db", {"spec": {"replicas": 50_001}})
    cluster.scale("deployment/web", 1)
    cluster.scale("statefulset/db", 199_999)
    cluster.delete("statefulset/db")
    cluster.scale("deployment/web", 200_000)


def test_a_daemon_set_counts_its_eligible_nodes():
    cluster = Cluster(nodes=10)
    cluster.apply([deployment(199_990), daemon_set("a")])
    cluster.apply(pod_spec(daemon_set("b"), nodeSelector={"gpu": "true"}))
    with pytest.raises(LimitError, match=r"DaemonSet/c .* 200,010 together .* fewer nodes"):
        cluster.apply(daemon_set("c"))


@pytest.mark.parametrize(
    "spec",
    [
        {"parallelism": MILLION, "completions": 3},
        {"parallelism": 3, "completions": MILLION},
        {"parallelism": MILLION, "managedBy": "example.com/queue"},
    ],
)
def test_a_job_counts_only_the_pods_that_run_together(spec):
    cluster = Cluster()
    cluster.apply(job(**spec))
    cluster.run_for(5)
    assert cluster.created("pods") == (0 if "managedBy" in spec else 3)


def test_a_workload_that_starts_no_pods_is_refused_only_when_it_would():
    cluster = Cluster()
    cluster.apply([job(parallelism=MILLION, suspend=True), deployment(MILLION, paused=True)])
    cluster.run_for(5)
    with pytest.raises(LimitError):
        cluster.patch("job/batch", {"spec": {"suspend": False}})
    with pytest.raises(LimitError):
        cluster.rollout.resume("deployment/web")
    Cluster(controllers=["job"]).apply(deployment(MILLION))


def test_the_command_refuses_too_many_pods_and_names_their_place():
    limit = "at most 200,000"
    assert_refused(simulate([deployment(MILLION)]), "in.yaml", limit)
    assert_refused(simulate([deployment()], "--scale", str(MILLION)), "--scale: ", limit)
    assert_refused(upgrade([deployment()], [deployment(MILLION)]), "--apply: ", limit)
    assert_refused(upgrade([deployment()], [deployment(MILLION)], "--apply-with", "helm"), limit)
    scale = {"at": 5, "do": "scale", "kind": "Deployment", "name": "web", "replicas": MILLION}
    assert_refused(simulate_scenario(deployment(), actions=[scale]), "actions[0]: ", limit)


def test_the_controller_manager_refuses_too_many_pods(capsys):
    assert main(["controller-manager", "--cluster", save("in.yaml", [replica_set(MILLION)])]) == 1
    assert "at most 200,000" in capsys.readouterr().err


def test_a_controller_cannot_ask_for_too_many_pods():
    huge = {"spec": job(parallelism=MILLION)["spec"]}
    assert_refused(simulate([cron_job(jobTemplate=huge)]), "at most 200,000")
    hpa = autoscaler(minReplicas=MILLION, maxReplicas=MILLION)
    assert_refused(simulate([deployment(), hpa]), "at most 200,000")
    yearly = partial(cron_job, schedule="0 0 1 6 *")
    report = upgrade([yearly()], [yearly(jobTemplate=huge)], "--fail-on", "regression")
    assert_refused(report, "at most 200,000")  # in the trial run of its Job


def test_a_quota_allows_any_replica_count_even_if_it_comes_later_in_the_input():
    documents = [deployment(MILLION), quota(pods="2")]
    assert simulate(documents).object("Deployment", "web")["status"]["replicas"] == 2
    upgraded = upgrade([deployment(1)], documents, "--until", "40")
    assert upgraded.object("Deployment", "web")["status"]["replicas"] == 2
    cluster = Cluster()
    cluster.apply(documents)
    cluster.run_for(5)
    assert cluster.created("pods") == 2
    cluster.apply(deployment(200_000), namespace="other")


def test_a_quota_that_cannot_hold_back_the_pods_does_not_count():
    cluster = Cluster()
    cluster.apply(quota(pods="2"), namespace="other")
    with pytest.raises(LimitError):
        cluster.apply([quota(services="2"), deployment(MILLION)])


def test_under_a_quota_the_run_stops_at_the_limit_and_can_continue(monkeypatch):
    monkeypatch.setattr(pods, "MAX_PODS", 10)
    cluster = Cluster()
    cluster.apply([quota(pods="100"), deployment(10)])
    cluster.wait("deployment/web")
    cluster.scale("deployment/web", 50)
    with pytest.raises(LimitError, match="has reached its limit of 10 pods"):
        cluster.run_for(60)
    assert cluster.created("pods") == 10
    cluster.scale("deployment/web", 4)
    cluster.wait("deployment/web", lambda web: web["status"]["replicas"] == 4)
    assert_refused(simulate([quota(pods="100"), deployment(11)]), "limit of 10 pods")


# ---- the runs of CronJobs


def test_a_month_of_runs_is_refused_with_a_time_that_fits():
    assert_refused(simulate([cron_job()], "--until", "30d"), "20,000", "--until 13d21h,")
    cluster = Cluster()
    cluster.apply([cron_job(f"every-minute-{i}") for i in range(100)])
    for advance in cluster.run_for, cluster.run_until, lambda t: cluster.settle(until=t):
        with pytest.raises(LimitError, match=r"20,000 scheduled runs, .* at most 3h20m,"):
            advance("3650d")
    assert cluster.now == 0


def test_the_suggested_time_fits_and_the_next_run_does_not(monkeypatch):
    monkeypatch.setattr(runs, "MAX_RUNS", 6)
    both = [cron_job("a"), cron_job("b", schedule="*/2 * * * *")]
    assert_refused(simulate(both, "--until", "5m"), "--until 4m59s,")
    report = simulate(both, "--until", "4m59s")
    assert [report.verdict(f"CronJob/{name}")["jobs"] for name in "ab"] == [4, 2]


def test_the_runs_of_several_calls_add_up(monkeypatch):
    monkeypatch.setattr(runs, "MAX_RUNS", 3)
    cluster = Cluster(job_duration=1)
    cluster.apply(cron_job())
    for _ in range(3):
        cluster.run_for(61)
    with pytest.raises(LimitError):
        cluster.run_for(61)
    cluster.patch("cronjob/nightly", {"spec": {"suspend": True}})
    cluster.run_for("365d")
    assert cluster.created("jobs") == 3


def test_the_retries_of_a_run_count_once(monkeypatch):
    monkeypatch.setattr(runs, "MAX_RUNS", 3)
    cluster = Cluster()
    cluster.apply([quota(**{"count/jobs.batch": "0"}), cron_job(schedule="@hourly")])
    cluster.run_for("30m")
    for _ in range(3):
        cluster.run_for("1h")
    with pytest.raises(LimitError):
        cluster.run_for("1h")


def test_settle_without_a_time_counts_the_runs_too():
    cluster = Cluster()
    cluster.apply(cron_job(schedule="@every 1s"))
    with pytest.raises(LimitError, match="20,000 scheduled runs"):
        cluster.settle(until=float("inf"))


def test_a_run_that_ends_when_the_cluster_settles_counts_only_its_actual_runs(monkeypatch):
    monkeypatch.setattr(runs, "MAX_RUNS", 5)
    scenario = Scenario(id="default", until=3600, settle=True)
    create = Step(0, "create", {"object": read_manifest(cron_job(), namespace="default")}, "")
    assert run_scenario(replace(scenario, actions=(create,))).settled


def test_a_scenario_counts_the_runs_while_its_cron_job_exists(monkeypatch):
    monkeypatch.setattr(runs, "MAX_RUNS", 5)
    delete = {"at": 150, "do": "delete", "kind": "CronJob", "name": "nightly"}
    assert simulate_scenario(cron_job(), until="30d", actions=[delete]).code == 0
    create = {"at": "1d", "do": "create", "object": cron_job()}
    other = {"at": "1d2m", "do": "create", "object": config_map()}
    assert_refused(simulate_scenario(until="30d", actions=[create, other]), "until: 1d in")


# ---- nodes, nesting and time


@pytest.mark.parametrize("kind", [Cluster, Sandbox])
def test_more_than_50_000_nodes_are_refused(kind):
    with pytest.raises(BadInput, match=r"nodes: got 50001, .* at most 50,000"):
        kind(nodes=50_001)


def test_50_000_nodes_pass_the_check():
    passed = []
    checks_arguments(lambda nodes: passed.append(nodes))(50_000)  # creating them takes seconds
    assert passed == [50_000]


def nested(levels, copies=1):
    value = {}
    for _ in range(levels - 1):
        value = dict.fromkeys("ab"[:copies], value)
    return value


def cyclic():
    value = {"a": []}
    value["a"] += [value, value]
    return value


def custom(spec):
    return manifest("example.com/v1", "Widget", spec=spec)


def test_a_dictionary_can_have_300_levels_and_no_more():
    cluster = Cluster()
    cluster.apply(custom(nested(299)))
    with pytest.raises(BadInput, match=r"\[1\]: .* limit of 300 levels"):
        cluster.apply([config_map(), custom(nested(300))])
    assert len(cluster.inert) == 1
    with pytest.raises(BadInput, match="limit of 3 MB"):
        cluster.apply(custom(nested(60, copies=2)))


@pytest.mark.slow
def test_a_request_has_the_same_limit_on_nesting(sandbox):
    def send(levels):
        body = config_map() | {"unknown": nested(levels - 1)}
        path = "/api/v1/namespaces/default/configmaps?dryRun=All"
        return sandbox.call(lambda connection: connection.request("POST", path, body))

    assert send(300)["kind"] == "ConfigMap"
    with pytest.raises(ValueError, match="the limit is 300 levels"):
        send(301)


@pytest.mark.parametrize("build", [cyclic, partial(nested, 20_000)], ids=["cyclic", "deep"])
def test_no_argument_causes_a_recursion_error(build):
    value = build()
    sandbox = Sandbox()
    sandbox.apply(deployment())

    async def send(connection):
        await connection.request("POST", "/api/v1/namespaces/default/configmaps", value)

    for call in (
        lambda: sandbox.apply(config_map(key=value)),
        lambda: sandbox.patch("deployment/web", {"spec": value}),
        lambda: sandbox.inject({"fault": "crashManager", "at": value}),
        lambda: sandbox.call(send),
        lambda: Cluster(profile={"readyAfter": value}),
    ):
        with pytest.raises(ValueError, match=r"nested|circular"):
            call()


@pytest.mark.parametrize(
    "seconds", [float("inf"), float("-inf"), 1e300, 3650 * 86_400 + 1, "3651d"]
)
def test_time_advances_by_ten_years_and_no_more(seconds):
    cluster = Cluster()
    for advance in (
        cluster.run_for,
        cluster.run_until,
        lambda t: cluster.wait("node/node-1", "Ready", timeout=t),
    ):
        with pytest.raises(LimitError, match="ten years"):
            advance(seconds)
    cluster.run_for("3650d")
    cluster.run_until("7300d")


@pytest.mark.slow
def test_pods_run_when_a_float_cannot_hold_the_time_in_nanoseconds():
    cluster = Cluster(job_duration=1)
    cluster.apply(cron_job(schedule="@monthly"))
    cluster.run_for("3650d")
    assert cluster.created("pods") == 119


@pytest.mark.parametrize("until", [1e9, "3651d", float("inf")])
def test_settle_takes_any_upper_bound_if_the_cluster_becomes_idle(until):
    cluster = Cluster()
    cluster.apply(deployment())
    assert 0 < cluster.settle(until=until) < 3600


@pytest.mark.slow
def test_settle_stops_after_ten_years_if_the_cluster_stays_busy():
    cluster = Cluster(job_duration=1)
    cluster.apply(cron_job(schedule="@yearly"))
    assert cluster.settle(until="3650d") == 3650 * 86_400
    with pytest.raises(LimitError, match="ten years"):
        cluster.settle(until=1e12)


# ---- control characters


def test_what_the_library_prints_has_no_control_characters():
    image = "app:\x1b[2J"
    cause = {"kubernetes.io/change-cause": "größer\x1b[2J"}
    cluster = Cluster(profile={"neverReady": True})
    cluster.apply(edited(deployment(1, image=image), "metadata", annotations=cause))
    with pytest.raises(WaitError):
        cluster.wait("deployment/web")
    cluster.set_image("deployment/web", f"{image}2")
    with pytest.raises(WaitError) as error:
        cluster.wait("deployment/web", timeout=0.5)
    table = cluster.get("deployments", wide=True)
    history = cluster.rollout.history("deployment/web")
    revision = cluster.rollout.history("deployment/web", revision=1)
    for shown in table, cluster.timeline(), history, revision, error.value:
        assert "\x1b" not in str(shown) and "^[[2J" in str(shown)
    assert "\x1b" not in str(cluster.explain("deployment/web"))
    assert "größer^[[2J" in history
    heading, row = str(table).splitlines()
    assert heading.index("SELECTOR") == row.index("app=web")
    assert next(iter(table))["IMAGES"] == f"{image}2"  # data stays as it is
