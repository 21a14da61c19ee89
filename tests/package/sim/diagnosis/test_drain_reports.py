"""The answer says how the drain of a node went, and what keeps its pods there."""

from typing import Any

import pytest

from kcm_lite.cli.report import report
from kcm_lite.sim.diagnosis.blockers import drain_lines, drain_reports
from tests.support.manifests import annotated, deployment, pod_with
from tests.support.sim import run
from tests.support.simulate import simulate_scenario


def budget(name: str = "web", **spec: Any) -> dict[str, Any]:
    spec = {"selector": {"matchLabels": {"app": "web"}}, **spec}
    meta = {"name": name}
    return {
        "apiVersion": "policy/v1",
        "kind": "PodDisruptionBudget",
        "metadata": meta,
        "spec": spec,
    }


DRAIN = {"at": 10, "do": "drain", "node": 1}
FULL = (
    "Cannot evict pod as it would violate the pod's disruption budget. The disruption budget web "
)


@pytest.mark.parametrize(
    ("budgets", "more", "told"),
    [
        ([], {}, "node-1 was drained in 1.0 s, at 00:11.0"),
        ([budget(maxUnavailable=1)], {}, "node-1 was drained in 6.0 s, at 00:16.0"),
        (
            [budget(minAvailable=6)],
            {},
            "node-1 is not drained after 50.0 s: 2 pods not evicted (web-",
        ),
        ([budget(minAvailable=6)], {}, FULL + "needs 6 healthy pods and has 6 currently"),
        (
            [budget(minAvailable=6)],
            {"timeout": 20},
            "node-1 is not drained after 20.0 s: 2 pods not",
        ),
        (
            [budget(maxUnavailable=1), budget("more", maxUnavailable=1)],
            {},
            "node-1 is not drained after 0.0 s: 2 pods not evicted (web-",
        ),
    ],
)
def test_a_drain_has_an_answer(budgets: list[Any], more: dict[str, Any], told: str) -> None:
    done = run(objects=[deployment(6), *budgets], until=60, actions=[{**DRAIN, **more}])
    text = "\n".join(drain_lines(done.cluster))
    assert told in text and text in "\n".join(report(done))
    (data,) = drain_reports(done.cluster)
    assert data["drained"] is ("was drained" in told) and bool(data["heldUpBy"]) != data["drained"]


def test_without_a_drain_there_is_none() -> None:
    assert drain_reports(run(objects=[deployment(1)], until=5).cluster) == []


@pytest.mark.usefixtures("in_tmp_path")
def test_only_an_unfinished_pod_rejects_a_drain():
    report = simulate_scenario(
        pod_with(restartPolicy="Never"),
        kubelet={"exit": {"after": 4}},
        actions=[{"at": at, "do": "drain", "node": 1} for at in (3, 7)],
        expect=[{"refused": {"action": "drain"}, "count": 1}],
    )
    assert report.data["ok"]
    assert [drain["drained"] for drain in report.data["drains"]] == [True]


def test_a_drain_skips_a_mirror_pod():
    mirror = annotated(pod_with(nodeName="node-1"), {"kubernetes.io/config.mirror": "hash"})
    cluster = run(objects=[mirror], actions=[DRAIN]).cluster
    assert [drain["drained"] for drain in drain_reports(cluster)] == [True]
    assert len(cluster.read_all("pods")) == 1
