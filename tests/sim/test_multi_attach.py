"""A volume that one node can have at a time holds up what the run lets pass: the report says so."""

from __future__ import annotations

from typing import Any

import pytest

from kcm_lite.cli._report import report
from kcm_lite.sim._analysis.assumptions import multi_attach_warnings
from tests.support.manifests import deployment
from tests.support.sim import run

NEW = {"at": 10, "do": "setImage", "kind": "Deployment", "name": "web", "image": "app:2"}


def claim(mode: str) -> dict[str, Any]:
    spec = {"accessModes": [mode], "resources": {"requests": {"storage": "1Gi"}}}
    meta = {"name": "data"}
    return {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": meta, "spec": spec}


def using(replicas: int = 1, **spec: Any) -> dict[str, Any]:
    made = deployment(replicas, **spec)
    volume = {"name": "data", "persistentVolumeClaim": {"claimName": "data"}}
    made["spec"]["template"]["spec"]["volumes"] = [volume]
    return made


@pytest.mark.parametrize(
    ("objects", "nodes", "told"),
    [
        (
            [claim("ReadWriteOnce"), using()],
            2,
            "; use strategy: {type: Recreate} to terminate the old pod first",
        ),
        (
            [claim("ReadWriteOnce"), using(2)],
            2,
            "the new pod would be blocked (Multi-Attach error)",
        ),
        ([claim("ReadWriteOnce"), using(strategy={"type": "Recreate"})], 2, ""),
        ([claim("ReadWriteOnce"), using()], 1, ""),  # one node may have several such pods
        ([claim("ReadWriteMany"), using(2)], 2, ""),
        ([using(2)], 2, ""),  # nobody knows what claim it is
    ],
)
def test_a_claim_on_two_nodes_at_once(objects: list[Any], nodes: int, told: str) -> None:
    done = run(objects=objects, nodes=nodes, actions=[NEW], until=30)
    lines = multi_attach_warnings(done.cluster)
    assert len(lines) == bool(told)
    if told:
        assert lines[0].startswith("PVC data is ReadWriteOnce, but web-") and told in lines[0]
        assert lines[0] in "\n".join(report(done))
