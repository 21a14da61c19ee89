"""Fail a change whose rollout would leave too few pods available.

Copy this file into your repository. To run it automatically, also copy `rollouts.yml` into
`.github/workflows`, or add the hook from `pre-commit-config.yaml`. To run it manually:

MANIFESTS=deploy BASE=origin/main pytest test_rollouts.py
"""

import io
import math
import os
import subprocess
import tarfile
from pathlib import Path

import pytest

from kcm_lite.api import Document, load_documents, read_path
from kcm_lite.api.apps import Deployment
from kcm_lite.sim.cluster import Cluster
from kcm_lite.testing.assertions import assert_converges, assert_never_fewer

MANIFESTS = os.environ.get("MANIFESTS", "deploy")  # a directory in this repository
BASE = os.environ.get("BASE", "HEAD")  # the currently deployed commit
LEAST = 0.75  # the fraction of a Deployment's pods that must stay available
KUSTOMIZATIONS = ("kustomization.yaml", "kustomization.yml", "Kustomization")


@pytest.fixture
def running(tmp_path: Path) -> Path:
    """Return a copy of the currently deployed manifests, which the first version lacks."""
    command = ["git", "archive", "--format=tar", BASE]  # a kustomization can use other folders
    archive = subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout
    with tarfile.open(fileobj=io.BytesIO(archive)) as tar:
        tar.extraction_filter = getattr(tarfile, "data_filter", None)  # added in Python 3.11.4
        tar.extractall(tmp_path)
    return tmp_path / MANIFESTS


def render(folder: Path) -> list[Document]:
    """Return the manifests of a directory or a kustomization."""
    if not any((folder / name).exists() for name in KUSTOMIZATIONS):
        return read_path(str(folder))
    return load_documents(subprocess.check_output(["kubectl", "kustomize", folder], text=True))


def apply(cluster: Cluster, folder: Path) -> dict[tuple[str, str], int]:
    """Apply a directory, wait for convergence and return each Deployment's desired replicas.

    ``strategy: Recreate`` asks for a gap, so such a Deployment is left out.
    """
    cluster.apply(document.raw for document in render(folder))
    assert_converges(cluster, within=900)
    found = cluster.objects(Deployment, namespace="")
    found = tuple(d for d in found if d.spec.strategy.type != "Recreate")
    return {(d.metadata.namespace, d.metadata.name): d.spec.replicas or 0 for d in found}


@pytest.mark.kcm_faults(calm=[], crash={"fault": "crashManager", "afterWrite": 30})
def test_no_deployment_dips(kcm_cluster: Cluster, running: Path) -> None:
    before = apply(kcm_cluster, running) if running.exists() else {}
    start = kcm_cluster.now
    after = apply(kcm_cluster, Path(MANIFESTS))
    for namespace, name in before.keys() & after.keys():
        wanted = min(before[namespace, name], after[namespace, name])
        least = math.ceil(LEAST * wanted)
        assert_never_fewer(
            kcm_cluster, f"deployment/{name}", least, start=start, namespace=namespace
        )
