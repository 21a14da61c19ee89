"""Each node gets its own range of pod IP addresses."""

import random
from contextlib import closing
from ipaddress import ip_network
from itertools import combinations

import pytest

from kcm_lite.api.core import Event, Node, NodeSpec
from kcm_lite.api.errors import ServerTimeout
from kcm_lite.api.meta import ObjectMeta
from kcm_lite.manager.command import answer
from kcm_lite.manager.start import build_controllers, new_context
from kcm_lite.manager.validation import InvalidOptions
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.input.durations import START
from kcm_lite.trace import SyncEnd


def start(nodes, cidr, **flags):
    settings = {name.replace("_", "-"): value for name, value in flags.items()}
    settings |= {"allocate-node-cidrs": True, "cluster-cidr": cidr}
    return closing(Cluster(nodes, controllers=["node-ipam"], settings=settings))


def add(cluster, name, *cidrs):
    spec = NodeSpec(extra={"podCIDRs": [*cidrs]} if cidrs else {})
    cluster.create(Node(metadata=ObjectMeta(name=name), spec=spec))


def ranges(cluster):
    cluster.run_for(30)
    nodes = cluster.objects(Node)
    return {n.metadata.name: ",".join(n.spec.extra.get("podCIDRs", ())) for n in nodes}


def reasons(cluster):
    return {event.reason for event in cluster.objects(Event)}


@pytest.mark.parametrize(
    ("cidr", "flags", "second"),
    [
        ("10.244.0.0/16", {}, "10.244.1.0/24"),
        ("10.244.7.7/16", {"node_cidr_mask_size": 26}, "10.244.0.64/26"),
        ("fd00::/56", {}, "fd00:0:0:1::/64"),
        (
            "fd00::/60,10.0.0.0/8",
            {"node_cidr_mask_size_ipv4": 16, "node_cidr_mask_size_ipv6": 68},
            "fd00::1000:0:0:0/68,10.1.0.0/16",
        ),
        (
            "10.0.0.0/16,fd00::/56",
            {"service_cluster_ip_range": "fd00:0:0:1::/112,10.0.0.0/22"},
            "10.0.5.0/24,fd00:0:0:2::/64",
        ),
    ],
)
def test_the_second_node(cidr, flags, second):
    with start(2, cidr, **flags) as cluster:
        assert ranges(cluster)["node-2"] == second
        assert cluster.object("node/node-2").spec.extra["podCIDR"] == second.split(",")[0]


def test_a_restarted_manager_skips_the_ranges_of_existing_nodes():
    with start(1, "10.0.0.0/16") as cluster:
        cluster.manager.kill()
        add(cluster, "a-new")
        add(cluster, "z-old", "10.0.0.0/23")
        cluster.manager.start()
        assert ranges(cluster)["a-new"] == "10.0.2.0/24"


def test_a_node_waits_for_a_released_range():
    with start(3, "10.0.0.0/23,fd00::/62") as cluster:
        assert ranges(cluster)["node-3"] == "" and reasons(cluster) == {"CIDRNotAvailable"}
        cluster.delete("node/node-1")
        assert ranges(cluster)["node-3"] == "10.0.0.0/24,fd00:0:0:2::/64"


def test_a_range_outside_the_cluster_is_reported():
    with start(0, "10.0.0.0/16") as cluster:
        add(cluster, "a", "192.168.0.0/24")
        add(cluster, "b")
        assert ranges(cluster) == {"a": "192.168.0.0/24", "b": "10.0.0.0/24"}
        assert any("is out the range of cluster" in s.error for s in cluster.trace.of(SyncEnd))


def test_failed_patches_use_up_no_ranges(monkeypatch):
    with start(0, "10.0.0.0/23") as cluster:
        handle = cluster.server.handle

        def time_out(request):
            if request.verb == "patch" and request.type is Node:
                raise ServerTimeout("timed out")
            return handle(request)

        with monkeypatch.context() as patched:
            patched.setattr(cluster.server, "handle", time_out)
            add(cluster, "a")
            assert ranges(cluster) == {"a": ""} and reasons(cluster) == {"CIDRAssignmentFailed"}
        add(cluster, "b")
        cluster.run_for(60)
        assert ranges(cluster) == {"a": "10.0.0.0/24", "b": "10.0.1.0/24"}


@pytest.mark.parametrize("seed", range(5))
def test_ranges_never_overlap_or_leak_under_churn(seed):
    rng, services = random.Random(seed), "10.0.2.0/23"
    with start(0, "10.0.0.0/21", service_cluster_ip_range=services) as cluster:
        for step in range(60):
            nodes = cluster.objects(Node)
            if step % 20 == 19:
                cluster.manager.kill()
                cluster.run_for(1)
                cluster.manager.start()
            elif len(nodes) == 6 or (nodes and rng.random() < 0.3):
                cluster.delete(f"node/{rng.choice(nodes).metadata.name}")
            else:
                add(cluster, f"n{step}")
            cluster.run_for(rng.choice([0, 0.001, 0.01, 1]))
        cluster.run_for(60)
        used = [ip_network(cidr) for cidr in (*ranges(cluster).values(), services)]
        assert not any(a.overlaps(b) for a, b in combinations(used, 2))


@pytest.mark.parametrize(
    ("flags", "message"),
    [
        ("", "invalid CIDR[0]: <nil> (invalid CIDR address: )"),
        ("--cluster-cidr=10.0.0.1", "invalid CIDR address: 10.0.0.1"),
        ("--cluster-cidr=10.0.0.0/16,10.1.0.0/16", "not configured as dual stack"),
        ("--cluster-cidr=10.0.0.0/16,fd00::/56,10.1.0.0/16", "more than max allowed of 2"),
        ("--cluster-cidr=10.0.0.0/25", "mask size of cluster CIDR must be less than"),
        ("--cluster-cidr=fd00::/32", "the node CIDR size is too big"),
        ("--cluster-cidr=10.0.0.0/8 --node-cidr-mask-size=33", "must be at most 32"),
        ("--cluster-cidr=10.0.0.0/8,fd00::/56 --node-cidr-mask-size=24", "with dual-stack"),
        ("--cluster-cidr=10.0.0.0/8 --node-cidr-mask-size-ipv6=64", "single-stack IPv4"),
        (
            "--cluster-cidr=10.0.0.0/8 --node-cidr-mask-size=24 --node-cidr-mask-size-ipv4=24",
            "not allowed if --node-cidr-mask-size is set",
        ),
        (
            "--cluster-cidr=10.0.0.0/8 --service-cluster-ip-range=10.1.0.0/16,10.2.0.0/16",
            "are not dualstack",
        ),
    ],
)
def test_invalid_flags_abort_startup(bare_cluster, flags, message):
    config = answer(["--secure-port=0", "--allocate-node-cidrs", *flags.split()], now=START).config
    context = new_context(config, bare_cluster.transport, bare_cluster.clock, rng=random.Random(0))
    with pytest.raises(InvalidOptions) as raised:
        build_controllers(context)
    assert message in str(raised.value)
