"""`plot` and `to_pandas`."""

import sys

import pytest

import kcm_lite.viz
from kcm_lite import plot, to_pandas, workload
from kcm_lite.trace import Decision
from kcm_lite.viz.workloads.attempts import SYNC_TIME, attempts_of
from tests.support.library import (
    JOB,
    WEB,
    cluster_after,
    cron_job,
    job,
    new_cluster,
    web,
    with_pod_spec,
)
from tests.support.manifests import manifest

both = pytest.mark.parametrize("manager", ["full", "small"])
FAIL = "sleep 5; exit 1"


def labels(cluster, seconds):
    with cluster:
        cluster.run_for(seconds)
    return [label.text for label in plot(cluster, JOB).layout.annotations]


def backoffs(*seconds):
    return [f"{each} s backoff" for each in seconds]


@both
@pytest.mark.parametrize(
    ("given", "expected"),
    [
        (job(FAIL, backoffLimit=3, ttlSecondsAfterFinished=0), backoffs(10, 20, 40)),
        (job(FAIL, backoffLimit=3, parallelism=2), backoffs(20, 20)),
        (job(FAIL), [*backoffs(10, 20, 40), "6 s backoff so far"]),
        (
            with_pod_spec(job(FAIL, backoffLimit=3), restartPolicy="OnFailure"),
            backoffs(10, 20),
        ),
    ],
)
def test_each_backoff_is_labeled(manager, given, expected):
    assert labels(new_cluster(given, manager, detail=False), 100) == expected


@pytest.mark.parametrize("seed", range(4, 8))
def test_the_waits_agree_with_the_controllers_decisions(seed):
    failures = {"match": {"share": "50%"}, "exit": {"after": "2..30", "code": 1}}
    profile = {"exit": {"after": "2..30"}, "overrides": [failures]}
    mode = "Indexed" if seed % 2 else "NonIndexed"
    given = job(completions=8, parallelism=3 + seed, backoffLimit=20, completionMode=mode)
    cluster = new_cluster(given, seed=seed, profile=profile, controllers=["job"])
    cluster.wait(JOB)
    decided = [decision.t for decision in cluster.trace.of(Decision, what="back-off")]
    waits = [wait for each in attempts_of(cluster, cluster.object(JOB)) for wait in each.waits]
    long = [wait for wait in waits if wait.end - wait.start > SYNC_TIME]
    assert {wait.state for wait in long} == {"backoff"}
    assert all(any(wait.start <= t <= wait.end for t in decided) for wait in long)
    assert all(any(wait.start <= t <= wait.end for wait in waits) for t in decided)


def test_each_index_has_its_own_backoff():
    given = job(
        FAIL, completions=2, parallelism=2, completionMode="Indexed", backoffLimitPerIndex=2
    )
    assert labels(new_cluster(given), 100) == backoffs(10, 10, 20, 20)


@pytest.mark.parametrize("base", [3, 30])
def test_a_readers_own_backoff_is_measured(monkeypatch, base):
    monkeypatch.setattr("kcm_lite.mini.job.BACKOFF_BASE", base)
    assert labels(new_cluster(job(FAIL, backoffLimit=2), "small"), 120) == backoffs(base, 2 * base)


@both
def test_a_crash_or_a_quota_is_not_called_backoff(manager):
    crash = {"fault": "crashManager", "at": 8, "restartAfter": 50}
    (label,) = labels(new_cluster(job(FAIL, backoffLimit=1), manager, faults=[crash]), 100)
    assert label.startswith("10 s backoff, ") and label.endswith(" s waiting")
    quota = manifest("v1", "ResourceQuota", "one", spec={"hard": {"count/pods": 1}})
    found = labels(new_cluster([quota, job(FAIL)], manager), 46)
    assert found == ["10 s backoff, 30 s creation rejected so far"]


def test_a_success_or_a_suspension_is_followed_by_no_backoff():
    cluster = new_cluster(job("sleep 5", completions=2))
    cluster.clock.call_at(10, cluster.patch, JOB, {"spec": {"suspend": True}})
    cluster.clock.call_at(40, cluster.patch, JOB, {"spec": {"suspend": False}})
    assert labels(cluster, 60) == ["30 s suspended"]


def test_a_plot_names_job_duration():
    cluster = new_cluster(job())
    cluster.run_for(5)
    assert "job_duration" in plot(cluster, JOB).layout.title.subtitle.text


def test_many_attempts_get_few_labels():
    cluster = new_cluster(job(FAIL, parallelism=50, backoffLimit=60), qps=0, detail=False)
    found = labels(cluster, 700)
    assert set(found) == {"600 s backoff"} and len(found) <= 12
    layout = plot(cluster, JOB).layout
    assert layout.height - layout.margin.t < 630


@pytest.mark.slow
@both
def test_a_rollout_has_its_revisions_limits_and_counts(manager):
    namesake = web(9) | {"metadata": {"name": "web", "namespace": "other"}}
    with new_cluster([web(4), namesake], manager) as cluster:
        start = cluster.wait(WEB)
        cluster.set_image(WEB, "app:2")
        cluster.wait(WEB)
    last = {trace.name: trace.y[-1] for trace in plot(cluster, WEB).data}
    assert last.pop("terminating") == 1
    limits = {"max pods": 5, "min available": 3}
    figure = plot(cluster, WEB)  # only the legend names the limits, so no label covers the data
    assert not figure.layout.annotations
    assert all(trace.showlegend is not False for trace in figure.data if trace.name in limits)
    assert (
        last == {"revision 1": 0, "revision 2": 4, "existing": 4, "ready": 4, "desired": 4} | limits
    )
    table = to_pandas(cluster, WEB).set_index("time")
    assert (table.dtypes == "int64").all() and table.diff().ne(0).any(axis=1).all()
    assert (table.existing.max(), table.available.loc[start:].min()) == (5, 3)
    pods = to_pandas(cluster, "pods", namespace="default")
    assert (len(pods), pods.owner.nunique()) == (8, 2)
    assert list((pods.ready - pods.created).round()) == [2] * 8
    assert pods.finished[:4].notna().any() and pods.finished[4:].isna().all()


@both
def test_a_deployment_that_only_scales_has_no_limits(manager):
    with new_cluster(web(3), manager) as cluster:
        for replicas in (3, 80, 5):
            cluster.scale(WEB, replicas)
            cluster.wait(WEB)
    names = {trace.name for trace in plot(cluster, WEB).data}
    assert "desired" in names and names.isdisjoint({"max pods", "min available"})


def test_a_rollout_that_cannot_create_a_pod_has_its_limits():
    quota = {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "pods"}}
    cluster = new_cluster([quota | {"spec": {"hard": {"pods": "3"}}}, web(3)])
    cluster.wait(WEB)
    cluster.set_image(WEB, "app:2")
    cluster.run_for(10)
    last = {trace.name: trace.y[-1] for trace in plot(cluster, WEB).data}
    assert (last["revision 2"], last["max pods"], last["min available"]) == (0, 4, 3)


@pytest.mark.parametrize("kind", ["ReplicaSet", "StatefulSet", "DaemonSet"])
def test_a_deleted_workload_keeps_its_history(kind):
    cluster = new_cluster(workload(kind, "app"), nodes=1)
    ref = f"{kind}/app"
    assert "call wait" in plot(cluster, ref).layout.title.subtitle.text
    cluster.wait(ref)
    cluster.delete(ref)
    cluster.run_for(5)
    table = to_pandas(cluster, ref)[["desired", "existing", "ready"]]
    assert (list(table.max()), list(table.iloc[-1])) == ([1, 1, 1], [0, 0, 0])


def test_the_tables_of_a_cron_job():
    cluster = new_cluster(cron_job("sleep 5", "* * * * *"))
    assert to_pandas(cluster, "pods").finished.dtype == float
    cluster.run_for("5m30s")
    assert to_pandas(cluster, "cronjob/nightly").succeeded.iloc[-1] == 5
    assert plot(cluster, "cronjob/nightly").layout.title.subtitle.text == "5 attempts"
    events = to_pandas(cluster, "events").query("reason == 'Completed'")
    writes = to_pandas(cluster, "writes").query("resource == 'jobs' and verb == 'create'")
    assert list(events.time // 60) == list((writes.time / 60).round()) == [1, 2, 3, 4, 5]


def test_errors_give_the_remedy(monkeypatch):
    cluster = new_cluster(web())
    with pytest.raises(ValueError, match='did you mean "pods"'):
        to_pandas(cluster, "pod")
    with pytest.raises(ValueError, match="not a workload"):
        plot(cluster, "node/node-1")
    monkeypatch.setitem(sys.modules, "plotly", None)
    with pytest.raises(ImportError, match=r"install .*\[viz\]"):
        plot(cluster, WEB)


def test_viz_lists_its_documented_modules():
    assert {"frames", "plots", "sweep"} <= set(dir(kcm_lite.viz))
    assert kcm_lite.viz.__getattr__("sweep").__name__ == "kcm_lite.viz.sweep"


def after(seconds, given, **options):
    cluster = new_cluster(given, **options)
    cluster.run_for(seconds)
    return cluster


def traces_of(cluster, ref):
    return {trace.name: trace for trace in plot(cluster, ref).data}


@pytest.mark.parametrize(("command", "state"), [("exit 1", "failed"), ("true", "succeeded")])
def test_a_crash_loop_shows_its_restarts_and_their_backoff(command, state):
    cluster = after(100, web(2, command=command))
    traces = traces_of(cluster, WEB)
    assert (traces["restarts"].y[-1], traces["CrashLoopBackOff"].y[-1]) == (8, 2)
    pod = "pod/" + cluster.read_all("pods")[0]["metadata"]["name"]
    traces = traces_of(cluster, pod)
    assert len(traces[state].x) == 5
    assert traces["CrashLoopBackOff"].x[:3] == (10, 20, 40)


HPA = manifest(
    "autoscaling/v2",
    "HorizontalPodAutoscaler",
    "web",
    spec={
        "maxReplicas": 5,
        "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"},
    },
)
MISTYPED = [{"metric": "cpu", "total": 1, "target": "deployment/webb"}]


@pytest.mark.parametrize(
    ("given", "options", "ref", "note"),
    [
        (web(paused=True), {}, WEB, "it is paused"),
        (with_pod_spec(web(), nodeSelector={"a": "b"}), {}, WEB, "3 pods not scheduled: 0/3"),
        (web(), {"profile": {"neverPull": True}}, WEB, "ImagePullBackOff"),
        (job("sleep 600", activeDeadlineSeconds=15), {}, JOB, "DeadlineExceeded"),
        (job("./migrate"), {"job_duration": 7}, JOB, "assumed to succeed after 7 s"),
        ([web(), HPA], {}, WEB, "pass load="),
        ([web(), HPA], {"load": MISTYPED}, WEB, 'webb does not exist (did you mean "web"?)'),
    ],
)
def test_plot_and_explain_give_the_same_cause(given, options, ref, note):
    cluster = after(60, given, **options)
    assert note in plot(cluster, ref).layout.meta["alt"]
    assert note in str(cluster.explain(ref))


def test_terminating_pods_and_an_earlier_life_are_shown():
    cluster = after(5, web(command="sleep 3600", strategy={"type": "Recreate"}))
    assert plot(cluster, WEB).layout.title.subtitle.text == "3 of 3 pods ready"
    cluster.set_image(WEB, "app:2")
    cluster.wait(WEB)
    assert max(traces_of(cluster, WEB)["terminating"].y) == 3
    cluster.delete(WEB)
    cluster.apply(web())
    cluster.wait(WEB)
    assert (
        "1 earlier Deployment with this name, until 37 s" in plot(cluster, WEB).layout.meta["alt"]
    )


def test_late_times_are_readable_and_can_be_zoomed():
    cluster = new_cluster(cron_job("sleep 5", "0 0 * * *"))
    cluster.wait("cronjob/nightly")
    layout = plot(cluster, "cronjob/nightly").layout
    assert (layout.xaxis.tickvals[1], layout.xaxis.ticktext[1]) == (86400, "1d 0:00:00")
    assert (layout.xaxis2.matches, layout.xaxis2.tickmode) == ("x", "auto")


def test_no_line_continues_past_the_present():
    cluster = new_cluster(web())
    cluster.wait(WEB)
    cluster.set_image(WEB, "app:2")
    cluster.wait(WEB)
    for line in plot(cluster, WEB).data:
        assert cluster.now - 0.001 < max(line.x) <= cluster.now


@pytest.mark.parametrize(("kind", "split"), [("Deployment", True), ("StatefulSet", False)])
def test_only_a_deployment_is_plotted_by_revision(kind, split):
    with cluster_after(workload(kind, "web"), 5) as cluster:
        names = [trace.name for trace in plot(cluster, f"{kind}/web").data]
        assert ("revision" in str(names)) is split, names


def test_a_job_has_active_pods():
    with cluster_after(workload("Job", "web", command="sleep 2"), 10) as cluster:
        active = list(to_pandas(cluster, "job/web")["active"])
        assert (max(active), active[-1]) == (1, 0)
