"""Fail a change whose rollout would leave too few pods available.

Copy this file into your repository. To run it automatically, also copy `rollouts.yml` into
`.github/workflows`, or add the hook from `pre-commit-config.yaml`. To run it manually:

MANIFESTS=deploy BASE=origin/main pytest test_rollouts.py
"""

import io
import math
import os
import re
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
        tar.extractall(tmp_path)
    return tmp_path / MANIFESTS


def render(folder: Path) -> list[Document]:
    """Return the manifests of a directory or a kustomization."""
    if not any((folder / name).exists() for name in KUSTOMIZATIONS):
        return read_path(str(folder))
    return load_documents(subprocess.check_output(["kubectl", "kustomize", folder], text=True))


def apply(cluster: Cluster, folder: Path) -> str:
    """Apply a directory, wait for convergence and return what is broken, if anything."""
    cluster.apply(document.raw for document in render(folder))
    try:
        assert_converges(cluster, within=900)
    except AssertionError as error:
        return str(error)
    return ""


def desired_replicas(cluster: Cluster) -> dict[tuple[str, str], int]:
    """Return each Deployment's replicas, unless its ``strategy: Recreate`` asks for a gap."""
    found = cluster.objects(Deployment, namespace="")
    found = tuple(d for d in found if d.spec.strategy.type != "Recreate")
    return {(d.metadata.namespace, d.metadata.name): d.spec.replicas or 0 for d in found}


@pytest.mark.kcm_faults(calm=[], crash={"fault": "crashManager", "afterWrite": 30})
def test_no_deployment_dips(kcm_cluster: Cluster, running: Path) -> None:
    old_problems = apply(kcm_cluster, running) if running.exists() else ""
    before, start = desired_replicas(kcm_cluster), kcm_cluster.now
    problems = apply(kcm_cluster, Path(MANIFESTS))
    if problems and old_problems:  # the change may have removed what was broken
        with Cluster() as empty:
            problems = apply(empty, Path(MANIFESTS))
    if problems:
        pytest.fail(problems)
    after = desired_replicas(kcm_cluster)
    for namespace, name in sorted(before.keys() & after.keys()):
        if re.search(rf"(?m)^Deployment/{re.escape(name)}[ :]", old_problems):
            continue  # its old pods are unavailable whatever the change does
        wanted = min(before[namespace, name], after[namespace, name])
        least = math.ceil(LEAST * wanted)
        assert_never_fewer(
            kcm_cluster, f"deployment/{name}", least, start=start, namespace=namespace
        )
