"""Scenarios at random: no controller fails, every promise is kept, and what settles lasts."""

from collections.abc import Callable, Mapping
from contextlib import closing, suppress
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kcm_lite.api.core import Namespace, Pod, ResourceQuota
from kcm_lite.api.services import EndpointSlice
from kcm_lite.apiserver.admission import quota_status
from kcm_lite.manager.featuregates import TODAY, text_of
from kcm_lite.reconcile.podutil import is_pod_ready
from kcm_lite.reconcile.servicepods import selects
from kcm_lite.sim.checks.endstate import differences, end_state
from kcm_lite.sim.checks.invariants import violations
from kcm_lite.sim.scenario.run import cluster_of, run_scenario
from kcm_lite.sim.scenario.steps import ActionFailed
from tests.fidelity.convergence.runs import play
from tests.support.manifests import (
    autoscaler,
    cron_job,
    daemon_set,
    deployment,
    job,
    replica_set,
    service,
    stateful_set,
)
from tests.support.sim import scenario
from tests.support.trials import trials

pytestmark = pytest.mark.slow

Raw = dict[str, Any]
few = st.integers(0, 6)


def some(required: Mapping[str, st.SearchStrategy[Any]], **maybe: Any) -> st.SearchStrategy[Raw]:
    """A mapping with some of the optional keys."""
    return st.fixed_dictionaries(dict(required), optional=maybe)


share = st.sampled_from([1, 2, "10%", "25%", "50%", "100%"])
rolling = some({"maxSurge": share}, maxUnavailable=st.sampled_from([0, 1, 2, "0%", "25%", "100%"]))
strategy = st.one_of(
    st.just({"type": "Recreate"}),
    rolling.map(lambda limits: {"type": "RollingUpdate", "rollingUpdate": limits}),
)
deployments = some(
    {"replicas": few},
    strategy=strategy,
    minReadySeconds=st.integers(0, 8),
    progressDeadlineSeconds=st.sampled_from([10, 20, 60]),
    revisionHistoryLimit=st.integers(0, 2),
    paused=st.booleans(),
)
sets = some({"replicas": st.sampled_from([0, 1, 3, 9, 17])}, minReadySeconds=st.integers(0, 5))
partitions = some({}, partition=st.integers(0, 3))
stateful_sets = some(
    {"replicas": st.integers(0, 4)},
    podManagementPolicy=st.just("Parallel"),
    minReadySeconds=st.integers(0, 4),
    ordinals=st.fixed_dictionaries({"start": st.integers(0, 3)}),
    revisionHistoryLimit=st.integers(0, 2),
    updateStrategy=st.one_of(
        st.just({"type": "OnDelete"}),
        partitions.map(lambda limits: {"type": "RollingUpdate", "rollingUpdate": limits}),
    ),
)
one_of_two = st.sampled_from(
    [{"maxUnavailable": 2}, {"maxUnavailable": "50%"}, {"maxUnavailable": 0, "maxSurge": 1}]
)
daemon_sets = some(
    {},
    minReadySeconds=st.integers(0, 4),
    revisionHistoryLimit=st.integers(0, 2),
    updateStrategy=st.one_of(
        st.just({"type": "OnDelete"}),
        one_of_two.map(lambda limits: {"type": "RollingUpdate", "rollingUpdate": limits}),
    ),
)
rules = st.fixed_dictionaries(
    {
        "action": st.sampled_from(["FailJob", "Ignore", "Count"]),
        "onExitCodes": st.just({"operator": "In", "values": [1]}),
    }
)
job_fields: dict[str, Any] = {
    "parallelism": few,
    "backoffLimit": st.integers(0, 3),
    "activeDeadlineSeconds": st.sampled_from([3, 8, 40]),
    "ttlSecondsAfterFinished": st.sampled_from([0, 2, 10]),
    "suspend": st.booleans(),
    "podReplacementPolicy": st.just("Failed"),
    "podFailurePolicy": rules.map(lambda rule: {"rules": [rule]}),
}
jobs = st.one_of(
    some({}, completions=few, **job_fields),
    some(
        {"completionMode": st.just("Indexed"), "completions": st.integers(1, 6)},
        backoffLimitPerIndex=st.integers(0, 2),
        successPolicy=st.sampled_from([{"rules": [{"succeededCount": 1}]}]),
        **job_fields,
    ),
)

policy = st.sampled_from(["Allow", "Forbid", "Replace"])
cron_jobs = some(
    {"schedule": st.sampled_from(["* * * * *", "@every 7s", "@every 40s"])},
    concurrencyPolicy=policy,
    startingDeadlineSeconds=st.sampled_from([0, 10, 90]),
    successfulJobsHistoryLimit=st.integers(0, 2),
    suspend=st.booleans(),
)

exits = st.fixed_dictionaries({"after": st.sampled_from([1, 2, 5]), "code": st.integers(0, 1)})
kubelets = some(
    {"startAfter": st.sampled_from([0.3, 1.0, 2.0])},
    readyAfter=st.sampled_from([0, 1.0, 3.0]),
    terminationGrace=st.sampled_from([0, 1.0, 4.0]),
    gap=st.just(1.0),
)
trouble = st.sampled_from(["neverReady", "neverStart", "neverSchedule"])


def kubelet(draw: st.DrawFn, *, ending: bool) -> Raw:
    """What pods do: those of Jobs end; a few are in trouble."""
    odd: list[Raw] = [
        {"match": {"index": draw(st.integers(1, 6))}, **({"exit": draw(exits)} if ending else {})}
        for _ in range(draw(st.integers(0, 2)))
    ]
    for one in odd if not ending else ():
        one[draw(trouble)] = True
    more = {"exit": {"after": draw(st.integers(1, 4)), "code": 0}} if ending else {}
    return {**draw(kubelets), **more, "overrides": odd}


def change(draw: st.DrawFn, obj: Raw) -> Raw:
    """What a user does to an object, or to a pod of it."""
    kind, name = obj["kind"], obj["metadata"]["name"]
    about = {"kind": kind, "name": name}
    pod = {"do": "deletePod", "pick": draw(st.sampled_from(["oldest", "newest"]))}
    policies = st.sampled_from(["Background", "Foreground", "Orphan"])
    gone = {"do": "delete", **about, "propagation": draw(policies)}
    if kind in ("Job", "CronJob"):
        more = {"parallelism": few} if kind == "Job" else {"concurrencyPolicy": policy}
        spec = draw(some({}, suspend=st.booleans(), **more))
        return draw(st.sampled_from([pod, {"do": "patch", **about, "patch": {"spec": spec}}, gone]))
    choices = [pod, gone]
    if kind != "DaemonSet":
        choices.append({"do": "scale", **about, "replicas": draw(few)})
    if kind != "ReplicaSet":
        image = {"do": "setImage", **about, "image": f"app:{draw(st.integers(1, 3))}"}
        choices += [image, {"do": "restart", **about}]
    if kind == "Deployment":
        paused = {"spec": {"paused": draw(st.booleans())}}
        choices.append({"do": "patch", **about, "patch": paused})
    return draw(st.sampled_from(choices))


taints = some(
    {"key": st.just("k"), "effect": st.sampled_from(["NoSchedule", "NoExecute"])},
)
on_nodes = st.one_of(
    some({"do": st.just("nodeDeath")}, returnAfter=st.sampled_from([5, 70, 400])),
    some({"do": st.just("drain")}, timeout=st.sampled_from([3, 60])),
    st.just({"do": "removeNode"}),
    some({"do": st.just("cordonNode")}, cordon=st.booleans()),
    taints.map(lambda taint: {"do": "taintNode", "taints": [taint]}),
)
"""What becomes of machines; at most two of three are in trouble."""
BUDGET = {
    "apiVersion": "policy/v1",
    "kind": "PodDisruptionBudget",
    "metadata": {"name": "few"},
    "spec": {"maxUnavailable": 1, "selector": {}},
}
QUOTA = {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "all"}}


errors = st.sampled_from(["conflict", "internal", "unreachable"])  # at once: none makes a sync long
failing = errors.map(lambda e: {"fault": "callError", "error": e, "rate": "20%", "until": 40})
LAG = {"fault": "watchLag", "resource": "pods", "seconds": 0.05}
"""Pods come so late that only expectations keep a controller from creating them again."""


Make = Callable[..., Raw]
SPECS: dict[Make, st.SearchStrategy[Raw]] = {
    job: jobs,
    deployment: deployments,
    replica_set: sets,
    stateful_set: stateful_sets,
    daemon_set: daemon_sets,
    cron_job: cron_jobs,
}


@st.composite
def scenarios(draw: st.DrawFn) -> Raw:
    """One or two objects of a kind, odd pods, and what a user does meanwhile."""
    make = draw(st.sampled_from([*SPECS, deployment]))
    spec = SPECS[make]
    objects = [make(name=f"web-{n}", **draw(spec)) for n in range(draw(st.integers(1, 2)))]
    at, actions = 1.0, []
    for _ in range(draw(st.integers(0, 4))):
        at += draw(st.sampled_from([0.3, 1.0, 2.5, 7.0]))
        actions.append({"at": at, **change(draw, draw(st.sampled_from(objects)))})
    for node in range(1, 1 + draw(st.sampled_from([0, 0, 1, 2]))):
        actions.append({"at": draw(st.sampled_from([2, 6, 12])), "node": node, **draw(on_nodes)})
    if make is not job and draw(st.booleans()):
        objects.append(BUDGET)
    if draw(st.sampled_from([False, False, True])):
        hard = {"pods": draw(st.integers(1, 8)), "count/replicasets.apps": draw(st.integers(1, 4))}
        objects.insert(0, {**QUOTA, "spec": {"hard": hard}})
    faults = st.tuples(failing) | st.just(()) | st.just(() if make is deployment else (LAG,))
    release = draw(st.sampled_from([text_of(TODAY), "1.22"]))
    served = draw(st.sampled_from([[], [service(selector={"app": "web-1"})]]))
    out = {"release": release, "objects": [*served, *objects], "actions": actions, "until": 60}
    out["startAtSecond"] = 30 if make is cron_job else 0  # it has a run meanwhile
    return {
        **out,
        "faults": [*draw(faults)],
        "kubelet": kubelet(draw, ending=make in (job, cron_job)),
    }


@given(scenarios())
@settings(max_examples=trials(30, full=200))
def test_controllers_keep_their_promises_whatever_a_user_does(raw: Raw) -> None:
    parsed = scenario(**raw)
    cluster = cluster_of(parsed, detail=False)
    try:
        play(cluster, parsed)
        if cluster.objects(ResourceQuota):
            cluster.run_for(1500)  # its periodic counts change things, and `settle` ignores them
        patience = cluster.now + 1500
        settled = cluster.settle(until=patience) < patience
        before = end_state(cluster)
        cluster.run_for(300)
        changed = differences(before, end_state(cluster)) if settled else []
    except ActionFailed:
        changed = []  # its object is gone, and stays away
    finally:
        cluster.close()
    assert [str(v) for v in violations(cluster.trace)] == []
    assert changed == []


WEB = {"kind": "Service", "name": "web"}
service_changes = some(
    {},
    type=st.sampled_from(["ClusterIP", "NodePort"]),
    selector=st.sampled_from([{"app": "web"}, {"app": "db"}]),
    ports=st.sampled_from([[{"port": 80}], [{"port": 81}]]),
)
around_services = st.one_of(
    service_changes.map(lambda spec: {"do": "patch", **WEB, "patch": {"spec": spec}}),
    few.map(lambda n: {"do": "scale", "kind": "Deployment", "name": "web", "replicas": n}),
    st.just({"do": "restart", "kind": "Deployment", "name": "web"}),
    st.just({"do": "delete", "kind": "Endpoints", "name": "web"}),
    st.just({"do": "delete", "kind": "ServiceAccount", "name": "default"}),
    st.just({"do": "restartManager"}),
)


@given(
    st.lists(around_services, max_size=5),
    st.lists(on_nodes, max_size=1),
    st.lists(failing, max_size=1),
    st.integers(1, 4),
    st.integers(3, 9),
)
@settings(max_examples=trials(15, full=40))
def test_a_namespace_keeps_its_books_and_ends_empty(
    changes: list[Raw], troubles: list[Raw], faults: list[Raw], size: int, room: int
) -> None:
    limit = {**QUOTA, "spec": {"hard": {"pods": room, "services.nodeports": 1}}}
    actions = [{"at": 3 + 4 * i, **one} for i, one in enumerate(changes)]
    parsed = scenario(
        objects=[limit, service(), deployment(3), stateful_set(2), BUDGET],
        actions=actions + [{"at": 9, "node": 1, **one} for one in troubles],
        faults=faults,
        managerFlags=[f"--max-endpoints-per-slice={size}"],
    )
    with closing(cluster_of(parsed, detail=False)) as cluster:
        with suppress(ActionFailed):  # its object has not come back yet
            play(cluster, parsed)
        cluster.run_until(3050)
        web, quota = cluster.object("svc/web"), cluster.object("quota/all")
        pods = cluster.objects(Pod)
        healthy = [p for p in pods if is_pod_ready(p) and not p.metadata.deletion_timestamp]
        wanted = sorted(p.status.pod_ip for p in healthy if selects(web, p))
        slices, subsets = cluster.objects(EndpointSlice), cluster.object("endpoints/web").subsets
        ready = [e.addresses[0] for s in slices for e in s.endpoints if e.conditions.ready]
        assert sorted(ready) == sorted(a.ip for s in subsets for a in s.addresses) == wanted
        assert max(len(s.endpoints) for s in slices) <= size
        assert quota.status == quota_status(cluster.server.registry, quota)
        assert cluster.object("pdb/few").status.current_healthy == len(healthy)
        assert cluster.object("sa/default")
        cluster.delete(f"namespace/{cluster.namespace}")
        cluster.run_for(200)
        stays = cluster.namespace in [n.metadata.name for n in cluster.objects(Namespace)]
        assert stays == any(p.metadata.deletion_timestamp for p in pods), "a dead node holds it"
    assert [str(v) for v in violations(cluster.trace)] == []


amounts = st.sampled_from([0, "200m", 1, 2, 5])
policies = st.fixed_dictionaries(
    {
        "type": st.sampled_from(["Pods", "Percent"]),
        "value": st.sampled_from([1, 3, 50, 100]),
        "periodSeconds": st.sampled_from([15, 60]),
    }
)
scaling = some(
    {},
    stabilizationWindowSeconds=st.sampled_from([0, 30, 300]),
    selectPolicy=st.sampled_from(["Max", "Min", "Disabled"]),
    policies=st.lists(policies, min_size=1, max_size=2),
    tolerance=st.sampled_from(["0", "0.3"]),
)
autoscalers = some(
    {"minReplicas": st.integers(1, 3), "maxReplicas": st.integers(3, 9)},
    behavior=some({}, scaleUp=scaling, scaleDown=scaling),
)


@given(
    autoscalers,
    st.dictionaries(st.integers(0, 600), amounts, min_size=1, max_size=5),
    st.integers(0, 12),
    failing | st.just(None),
)
@settings(max_examples=trials(15, full=40))
def test_autoscalers_keep_their_bounds_whatever_there_is_to_do(
    spec: Raw, total: Raw, replicas: int, fault: Raw | None
) -> None:
    web = deployment(replicas=replicas)
    container = web["spec"]["template"]["spec"]["containers"][0]
    container["resources"] = {"requests": {"cpu": "500m"}}
    parsed = scenario(
        objects=[web, autoscaler(**spec)],
        load=[{"target": "deployment/web", "metric": "cpu", "total": total}],
        faults=[fault] if fault else [],
        until=900,
    )
    run = run_scenario(parsed, detail=False)
    assert [str(v) for v in violations(run.cluster.trace)] == []
    now = run.cluster.object("deployment/web").spec.replicas
    assert now == 0 == replicas or spec["minReplicas"] <= now <= spec["maxReplicas"]
    run.cluster.close()
