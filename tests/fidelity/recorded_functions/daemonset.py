"""Vectors of the DaemonSet controller: which nodes run a pod, and which pods must go."""

from typing import cast

import msgspec

from kcm_lite.api.apps import ControllerRevision, DaemonSet
from kcm_lite.api.core import Node, Pod
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import Cache
from kcm_lite.clock import VirtualClock
from kcm_lite.controllers.daemonset.manage import pods_should_be_on_node
from kcm_lite.controllers.daemonset.placement import node_should_run
from kcm_lite.controllers.daemonset.types import DaemonSetController, SyncState
from kcm_lite.reconcile.consistency import ConsistencyStore
from kcm_lite.reconcile.expectations import ControllerExpectations
from kcm_lite.reconcile.podcontrol import PodControl
from tests.fidelity.recorded_functions._fakes import JSON, NOW, Queue, Recorder


def should_run(given: JSON) -> JSON:
    """Whether a node should run a pod, and whether one that is there may stay."""
    node = msgspec.convert(given["node"], Node, strict=False)
    verdict = node_should_run(node, msgspec.convert(given["daemon_set"], DaemonSet, strict=False))
    return {"should_run": verdict.run, "should_continue_running": verdict.stay}


def on_node(given: JSON) -> JSON:
    """What a node needs, and which of its pods must go."""
    clock, recorder = VirtualClock(NOW), Recorder()
    queue = Queue("daemonset", clock)
    ds = msgspec.convert(given["daemon_set"], DaemonSet, strict=False)
    node = msgspec.convert(given["node"], Node, strict=False)
    pods = [msgspec.convert(raw, Pod, strict=False) for raw in given["pods"]]
    dsc = DaemonSetController(
        client=cast(Client, None),
        recorder=cast(EventRecorder, recorder),
        pod_control=cast(PodControl, None),
        sets=Cache(DaemonSet),
        pods=Cache(Pod),
        nodes=Cache(Node),
        revisions=Cache(ControllerRevision),
        queue=queue,
        node_queue=queue,
        expectations=ControllerExpectations(clock),
        consistency=ConsistencyStore({}),
        clock=clock,
    )
    if given["in_backoff"]:
        dsc.backoff.next(f"uid-d/{ds.status.observed_generation}/{node.metadata.name}", NOW)
    there = pods if given["pods_key_exists"] else None
    view = SyncState(ds, [node], given["hash"])
    needs, leaving = pods_should_be_on_node(dsc, view, node, there, node_should_run(node, ds))
    return {
        "delete": leaving,
        "events": recorder.events,
        "need_pod": needs,
        "queue": queue.ops,
    }


ADAPTERS = {"daemon_pods_should_be_on_node": on_node, "node_should_run_daemon_pod": should_run}
