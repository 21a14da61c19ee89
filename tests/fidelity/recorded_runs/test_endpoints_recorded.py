"""Services on a real control plane: the same steps lead to the same endpoints here."""

import gzip
import json
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

import pytest

from kcm_lite.api.codec.serial import encode
from kcm_lite.api.core import Node, Pod
from kcm_lite.api.meta import DeleteOptions, Object, ObjectMeta
from kcm_lite.api.services import Endpoints, EndpointSlice, ServiceAccount
from kcm_lite.sim.cluster import Cluster

DATA = Path(__file__).parents[2] / "data" / "endpoints" / "recorded.json.gz"
RECORDED: dict[str, Any] = json.loads(gzip.decompress(DATA.read_bytes()))
STORIES = [name for name, story in RECORDED.items() if "states" in story]
QUIET = 1.3
"""Seconds without a step after which the control plane has settled."""

Raw = Mapping[str, Any]


def new_cluster(namespace: str) -> Cluster:
    """A cluster with the one node of the recordings, whose pods do nothing by themselves."""
    profile = {"neverStart": True, "terminationGrace": 1000}
    cluster = Cluster(nodes=0, namespace=namespace, profile=profile)
    labels = {"topology.kubernetes.io/zone": "zone-a"}
    cluster.create(Node(metadata=ObjectMeta(name="n1", labels=labels)))
    return cluster


def do(cluster: Cluster, step: list[Any]) -> None:
    """Take a recorded step."""
    verb, *rest = step
    if verb == "create":
        cluster.apply(rest[0])
    elif verb == "status":
        name, body = rest
        cluster.server.patch(Pod, cluster.namespace, name, body, subresource="status")
    elif verb == "patch":
        kind, name, body = rest
        cluster.patch(f"{kind}/{name}", body)
    else:
        kind, name, grace = rest
        cluster.delete(f"{kind}/{name}", grace_period_seconds=grace)


def content(raw: Raw) -> str:
    """What of an object the recordings have and two runs share, as text."""
    meta = {**raw, **raw.get("metadata", {})}
    names = ("labels", "addressType", "endpoints", "ports", "subsets")
    out = {name: meta.get(name) or None for name in names}
    owners = meta.get("ownerReferences") or ()
    out["owners"] = [{k: v for k, v in o.items() if k != "uid"} for o in owners]

    def plain(value: Any) -> Any:
        if isinstance(value, Mapping):
            return {k: plain(v) for k, v in value.items() if k not in ("uid", "namespace")}
        if isinstance(value, list):
            return sorted((plain(v) for v in value), key=lambda v: json.dumps(v, sort_keys=True))
        return value

    return f"{raw['kind']} {json.dumps(plain(out), sort_keys=True)}"


def found(cluster: Cluster) -> list[str]:
    """The slices, Endpoints and accounts of the namespace."""
    kinds: Iterable[type[Object]] = (EndpointSlice, Endpoints, ServiceAccount)
    return sorted(content(encode(obj)) for kind in kinds for obj in cluster.objects(kind))


def recorded(states: Iterable[Raw], until: float) -> list[str]:
    """The same on the control plane, at a moment."""
    there: dict[tuple[str, str], Raw] = {}
    for state in states:
        key = state["kind"], state["name"]
        if state["t"] < until:
            there[key] = state
            if state["event"] == "DELETED":
                del there[key]
    return sorted(map(content, there.values()))


@pytest.mark.parametrize("name", STORIES)
def test_the_same_steps_lead_to_the_same_endpoints(name: str) -> None:
    steps, states = RECORDED[name]["steps"], RECORDED[name]["states"]
    cluster = new_cluster(f"eq-{name}")
    times = [step["t"] for step in steps]
    ends = [*times[1:], times[-1] + 5]
    compared = 0
    for step, end in zip(steps, ends, strict=True):
        cluster.run_until(max(step["t"], cluster.now))
        do(cluster, step["do"])
        if end - step["t"] > QUIET:
            cluster.run_until(end - 0.01)
            assert found(cluster) == recorded(states, end), f"after {step}"
            compared += 1
    assert compared


def test_a_hundred_and_ten_pods_fill_two_slices_and_stay_where_they_are() -> None:
    story = RECORDED["hundred-and-ten"]
    cluster = new_cluster("eq")
    service = RECORDED["follows-ready"]["steps"][0]["do"]
    pod = RECORDED["follows-ready"]["steps"][1]["do"][1]
    ready = {"type": "Ready", "status": "True"}
    do(cluster, service)
    names = [f"p{n:03}" for n in range(110)]
    for n, name in enumerate(names):
        do(cluster, ["create", {**pod, "metadata": {**pod["metadata"], "name": name}}])
        ips = {"podIP": f"10.0.1.{n}", "podIPs": [{"ip": f"10.0.1.{n}"}]}
        do(
            cluster,
            ["status", name, {"status": {"phase": "Running", "conditions": [ready], **ips}}],
        )
    cluster.run_for(5)
    assert sizes(cluster) == recorded_sizes(story["afterAllReady"]) == [10, 100]
    for name in names[:30]:
        cluster.server.delete(Pod, "eq", name, DeleteOptions(grace_period_seconds=0))
    cluster.run_for(5)
    assert sizes(cluster) == recorded_sizes(story["end"]) == [10, 70]
    (endpoints,) = cluster.objects(Endpoints)
    assert len(endpoints.subsets[0].addresses) == 80


def sizes(cluster: Cluster) -> list[int]:
    return sorted(len(s.endpoints) for s in cluster.objects(EndpointSlice))


def recorded_sizes(states: Iterable[Raw]) -> list[int]:
    return sorted(len(s["endpoints"]) for s in states if s["kind"] == "EndpointSlice")
