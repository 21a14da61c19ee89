"""Run a scenario: create its cluster, perform its actions and evaluate its assertions."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from datetime import datetime

from kcm_lite.api.apps import DaemonSet, Deployment, ReplicaSet, StatefulSet
from kcm_lite.api.batch import Job, is_job_finished
from kcm_lite.api.core import Namespace, ReplicationController
from kcm_lite.apiserver.serviceaddresses import reserve
from kcm_lite.controllers.tainteviction import min_toleration_seconds
from kcm_lite.reconcile.podutil import is_pod_terminal
from kcm_lite.sim._admission import expect_priority_classes
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.faults.types import Fault
from kcm_lite.sim.input.manifests import _after_their_crds
from kcm_lite.sim.nodes._podstatus import PodState
from kcm_lite.sim.report.verdicts import verdict_of
from kcm_lite.sim.scenario._cluster import cluster_arguments
from kcm_lite.sim.scenario.expect import Outcome, evaluate
from kcm_lite.sim.scenario.parse import Scenario
from kcm_lite.sim.scenario.restore import restore
from kcm_lite.sim.scenario.steps import attempt
from kcm_lite.trace import Refusal

Progress = Callable[[float], None]
"""A callback that periodically receives the current simulated time, in seconds."""


@dataclass(frozen=True)
class Run:
    """The result of running a scenario.

    Attributes:
        scenario: The scenario, with ``until`` set to the actual end time.
        cluster: The cluster in its final state, including the full trace.
        outcomes: The result of each assertion.
        settled: Whether the run ended early because it converged or had no pending work.
    """

    scenario: Scenario
    cluster: Cluster
    outcomes: tuple[Outcome, ...]
    settled: bool = False

    @property
    def ok(self) -> bool:
        """Whether all assertions passed."""
        return all(o.ok for o in self.outcomes)

    @property
    def refused(self) -> tuple[Refusal, ...]:
        """The rejected actions, in order."""
        return tuple(self.cluster.trace.of(Refusal))


def cluster_of(
    scenario: Scenario,
    *,
    faults: Iterable[Fault] = (),
    detail: bool = True,
    start: datetime | None = None,
    controllers: Iterable[str] | None = None,
    root_ca: bytes = b"",
) -> Cluster:
    """Create a scenario's cluster without its objects. See `run_scenario`.

    Args:
        start: Overrides the date and time at t=0.
        controllers: The names of the controllers to run. Defaults to all of them.
        root_ca: See `Cluster`.
    """
    scenario = replace(scenario, start=start or scenario.start, faults=(*scenario.faults, *faults))
    return Cluster(
        **cluster_arguments(scenario), controllers=controllers, detail=detail, root_ca=root_ca
    )


def run_scenario(
    scenario: Scenario,
    *,
    faults: Iterable[Fault] = (),
    detail: bool = True,
    progress: Progress | None = None,
) -> Run:
    """Run a scenario. Rejected actions are recorded in `Run.refused` and do not stop the run.

    Args:
        scenario: The scenario to run.
        faults: Faults to inject in addition to the scenario's own.
        detail: Record a detailed trace (see `Cluster`). Always enabled if an assertion counts
            syncs.
        progress: Called periodically with the simulated time.

    Raises:
        StatusError: The API server rejects one of the initial objects.
    """
    detail = detail or any(e.subject == "syncs" for e in scenario.expect)
    cluster = cluster_of(scenario, faults=faults, detail=detail)
    play(cluster, scenario, progress=progress)
    settled = scenario.settle and cluster.now < scenario.until
    end = replace(scenario, until=cluster.now)
    outcomes = tuple(evaluate(scenario.expect, cluster.trace, end.until))
    return Run(end, cluster, outcomes, settled)


def populate(cluster: Cluster, scenario: Scenario) -> None:
    """Create a scenario's initial objects."""
    later = [step.args.get("object") for step in scenario.actions]
    reserve(cluster.server.registry, [*scenario.objects, *later])
    expect_priority_classes(cluster.server.registry, [*scenario.objects, *later])
    objects = [scenario.objects[i] for i in _after_their_crds(scenario.objects)]
    if scenario.live:
        restore(cluster, objects)
    else:
        for obj in objects:
            cluster.put(obj)


def play(cluster: Cluster, scenario: Scenario, *, progress: Progress | None = None) -> None:
    """Create a scenario's objects, perform its actions and run the cluster until it ends.

    Raises:
        StatusError: The API server rejects one of the initial objects.
    """
    populate(cluster, scenario)
    for step in scenario.actions:
        if step.at > scenario.until:
            break
        advance(cluster, step.at, progress)
        attempt(cluster, step)
    if scenario.settle:
        settle(cluster, scenario.until, progress)
    else:
        advance(cluster, scenario.until, progress)


def settle(cluster: Cluster, until: float, progress: Progress | None) -> None:
    """Advance the clock until all workloads have converged or no work is pending."""
    while cluster.now < until:
        target = min(cluster.now + 4 * STRIDE, until)
        if cluster.settle(until=target) < target or at_rest(cluster):
            cluster.run_until(min(float(math.ceil(cluster.now)), until))
            return
        if progress is not None:
            progress(cluster.now)


def at_rest(cluster: Cluster) -> bool:
    """Return whether all workloads have converged and no fault is pending.

    A finished Job that is waiting for its TTL to expire has not converged.
    """
    return not cluster.faults.busy and has_converged(cluster)


def has_converged(cluster: Cluster) -> bool:
    """Return whether all workloads have reached their desired state, ignoring pending faults."""
    if cluster.draining:
        return False
    if any(is_leaving(cluster, seen) for seen in cluster.kubelets.pods.values()):
        return False
    if any(ns.metadata.deletion_timestamp is not None for ns in cluster.objects(Namespace)):
        return False
    for kind in (Deployment, ReplicaSet, ReplicationController, StatefulSet, DaemonSet):
        for obj in cluster.objects(kind, namespace=""):
            if obj.metadata.deletion_timestamp is not None or verdict_of(obj) != "complete":
                return False
    jobs = cluster.objects(Job, namespace="")
    return all(is_job_finished(j) and j.spec.ttl_seconds_after_finished is None for j in jobs)


def is_leaving(cluster: Cluster, seen: PodState) -> bool:
    """Return whether a pod is terminating, or is on a failed or tainted node that it must leave."""
    spec = seen.pod.spec
    if seen.deleting or not spec.node_name or is_pod_terminal(seen.pod):
        return seen.deleting
    machine = cluster.machines.by_name.get(spec.node_name)
    if machine is None or machine.frozen:
        return True
    taints = [taint for taint in machine.taints if taint.effect == "NoExecute"]
    return bool(taints) and min_toleration_seconds(taints, spec.tolerations) is not None


def advance(cluster: Cluster, when: float, progress: Progress | None) -> None:
    """Advance the clock to ``when``, reporting progress along the way."""
    if progress is not None:
        stride = max(STRIDE, (when - cluster.now) / MOST_REPORTS)
        while cluster.now + stride < when:
            cluster.run_for(stride)
            progress(cluster.now)
    cluster.run_until(when)


STRIDE = 0.25  # minimum simulated seconds between progress reports
MOST_REPORTS = 10_000
