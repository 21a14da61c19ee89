"""The root certificate in every namespace: put there, put back, and nowhere if nobody knows one."""

from __future__ import annotations

import random
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path

import pytest

from kcm_lite.api.core import ConfigMap, Namespace
from kcm_lite.controllers.rootcacertpublisher import AGENT, ANNOTATION, DESCRIPTION, NAME
from kcm_lite.manager._pki import self_signed
from kcm_lite.manager.command import answer
from kcm_lite.manager.start import ManagerContext, new_context, run
from kcm_lite.manager.validation import InvalidOptions
from kcm_lite.sim.cluster import Cluster
from kcm_lite.trace import ApiWrite, Note

PUBLISHER = "root-ca-certificate-publisher-controller"
NOW = datetime(2026, 1, 1, tzinfo=UTC)


@pytest.fixture(scope="module")
def certificate() -> str:
    return self_signed("test", ["127.0.0.1"], NOW, elliptic=True)[0].decode()


@pytest.fixture
def cluster() -> Iterator[Cluster]:
    made = Cluster(controllers=())
    yield made
    made.close()


def managed(cluster: Cluster, *flags: str) -> ManagerContext:
    """Run a manager in a cluster."""
    config = answer(["--secure-port=0", *flags], now=NOW).config
    assert config is not None
    context = new_context(
        config, cluster.transport, cluster.clock, rng=random.Random(0), trace=cluster.trace
    )
    cluster.clock.run(run(context))
    return context


def published(cluster: Cluster) -> dict[str, ConfigMap]:
    """The ConfigMaps, by their namespaces."""
    found = cluster.objects(ConfigMap, namespace="")
    return {c.metadata.namespace: c for c in found if c.metadata.name == NAME}


def writes(cluster: Cluster) -> list[tuple[str, str, int]]:
    return [(w.verb, w.namespace, w.code) for w in cluster.trace.of(ApiWrite, agent=AGENT)]


def test_every_namespace_has_it(cluster: Cluster, certificate: str, tmp_path: Path) -> None:
    (tmp_path / "ca.crt").write_text(certificate)
    managed(cluster, f"--root-ca-file={tmp_path}/ca.crt")
    cluster.run_for(1)
    cluster.ensure_namespace("team")
    cluster.run_for(1)
    found = published(cluster)
    assert found.keys() == {n.metadata.name for n in cluster.objects(Namespace)} >= {"team"}
    for config_map in found.values():
        assert config_map.data == {"ca.crt": certificate}
        assert config_map.metadata.annotations == {ANNOTATION: DESCRIPTION}
    assert len(writes(cluster)) == len(found), "one write for each"


@pytest.mark.parametrize(
    "patch",
    [
        {"data": {"ca.crt": "another"}},
        {"data": {"more": "data"}},
        {"data": None},
        {"metadata": {"annotations": None}},
    ],
)
def test_what_others_change_is_put_right(
    patch: dict[str, object], cluster: Cluster, certificate: str, tmp_path: Path
) -> None:
    (tmp_path / "ca.crt").write_text(certificate)
    managed(cluster, f"--root-ca-file={tmp_path}/ca.crt", f"--controllers={PUBLISHER}")
    cluster.run_for(1)
    before = published(cluster)["default"]
    cluster.patch(f"configmap/{NAME}", {"metadata": {"labels": {"mine": "stays"}}})
    cluster.patch(f"configmap/{NAME}", patch)
    cluster.run_for(1)
    after = published(cluster)["default"]
    assert (after.data, after.metadata.annotations) == (before.data, before.metadata.annotations)
    assert after.metadata.labels == {"mine": "stays"}


def test_it_comes_back_and_ends_with_its_namespace(
    cluster: Cluster, certificate: str, tmp_path: Path
) -> None:
    (tmp_path / "ca.crt").write_text(certificate)
    cluster.ensure_namespace("team")
    managed(cluster, f"--root-ca-file={tmp_path}/ca.crt")
    cluster.run_for(1)
    cluster.delete(f"configmap/{NAME}")
    cluster.run_for(1)
    assert "default" in published(cluster)
    cluster.delete("namespace/team")
    cluster.run_for(30)
    assert "team" not in published(cluster)
    assert "team" not in {n.metadata.name for n in cluster.objects(Namespace)}
    assert [w for w in writes(cluster) if w[1] == "team"] == [("create", "team", 201)]


def test_without_a_certificate_it_starts_nothing(cluster: Cluster) -> None:
    context = managed(cluster, f"--controllers={PUBLISHER}")
    cluster.run_for(10)
    assert context.skipped[PUBLISHER] == "disabled because there is no root certificate"
    assert not context.controllers.informers.informers and not published(cluster)


def test_a_cluster_in_a_variable_has_none() -> None:
    cluster = Cluster()
    cluster.run_for(10)
    assert not published(cluster)
    (note,) = cluster.trace.of(Note, source="cluster")
    assert "serviceaccount-controller" in note.text and PUBLISHER not in note.text
    cluster.close()


@pytest.mark.parametrize("content", ["", "no PEM", "-----BEGIN CERTIFICATE-----\nAAAA\n"])
def test_a_file_without_certificates_ends_the_start(
    content: str, cluster: Cluster, tmp_path: Path
) -> None:
    flag = f"--root-ca-file={tmp_path}/ca.crt"
    with pytest.raises(InvalidOptions, match="no such file"):
        managed(cluster, flag)
    (tmp_path / "ca.crt").write_text(content)
    with pytest.raises(InvalidOptions, match="does not contain any valid RSA or ECDSA cert"):
        managed(cluster, flag)
    context = managed(cluster, flag, "--controllers=job")
    assert context.skipped[PUBLISHER] == "disabled", "nobody reads it"
