"""The root certificate in every namespace: put there, put back, and nowhere if nobody knows one."""

import random
from datetime import UTC, datetime
from pathlib import Path

import pytest

from kcm_lite.api.core import ConfigMap, Namespace
from kcm_lite.controllers.rootcacertpublisher import AGENT, ANNOTATION, DESCRIPTION, NAME
from kcm_lite.manager.command import answer
from kcm_lite.manager.pki import self_signed
from kcm_lite.manager.start import ManagerContext, new_context, run
from kcm_lite.manager.validation import InvalidOptions
from kcm_lite.sim.cluster import Cluster
from kcm_lite.trace import ApiWrite, Note

PUBLISHER = "root-ca-certificate-publisher-controller"
NOW = datetime(2026, 1, 1, tzinfo=UTC)


@pytest.fixture(scope="module")
def certificate() -> str:
    return self_signed("test", ["127.0.0.1"], NOW, elliptic=True)[0].decode()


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


def test_every_namespace_has_it(bare_cluster: Cluster, certificate: str, tmp_path: Path) -> None:
    (tmp_path / "ca.crt").write_text(certificate)
    managed(bare_cluster, f"--root-ca-file={tmp_path}/ca.crt")
    bare_cluster.run_for(1)
    bare_cluster.ensure_namespace("team")
    bare_cluster.run_for(1)
    found = published(bare_cluster)
    assert found.keys() == {n.metadata.name for n in bare_cluster.objects(Namespace)} >= {"team"}
    for config_map in found.values():
        assert config_map.data == {"ca.crt": certificate}
        assert config_map.metadata.annotations == {ANNOTATION: DESCRIPTION}
    assert len(writes(bare_cluster)) == len(found), "one write for each"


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
    patch: dict[str, object], bare_cluster: Cluster, certificate: str, tmp_path: Path
) -> None:
    (tmp_path / "ca.crt").write_text(certificate)
    managed(bare_cluster, f"--root-ca-file={tmp_path}/ca.crt", f"--controllers={PUBLISHER}")
    bare_cluster.run_for(1)
    before = published(bare_cluster)["default"]
    bare_cluster.patch(f"configmap/{NAME}", {"metadata": {"labels": {"mine": "stays"}}})
    bare_cluster.patch(f"configmap/{NAME}", patch)
    bare_cluster.run_for(1)
    after = published(bare_cluster)["default"]
    assert (after.data, after.metadata.annotations) == (before.data, before.metadata.annotations)
    assert after.metadata.labels == {"mine": "stays"}


def test_it_comes_back_and_ends_with_its_namespace(
    bare_cluster: Cluster, certificate: str, tmp_path: Path
) -> None:
    (tmp_path / "ca.crt").write_text(certificate)
    bare_cluster.ensure_namespace("team")
    managed(bare_cluster, f"--root-ca-file={tmp_path}/ca.crt")
    bare_cluster.run_for(1)
    bare_cluster.delete(f"configmap/{NAME}")
    bare_cluster.run_for(1)
    assert "default" in published(bare_cluster)
    bare_cluster.delete("namespace/team")
    bare_cluster.run_for(30)
    assert "team" not in published(bare_cluster)
    assert "team" not in {n.metadata.name for n in bare_cluster.objects(Namespace)}
    assert [w for w in writes(bare_cluster) if w[1] == "team"] == [("create", "team", 201)]


def test_without_a_certificate_it_starts_nothing(bare_cluster: Cluster) -> None:
    context = managed(bare_cluster, f"--controllers={PUBLISHER}")
    bare_cluster.run_for(10)
    assert context.skipped[PUBLISHER] == "disabled because there is no root certificate"
    assert not context.controllers.informers.informers and not published(bare_cluster)


def test_a_cluster_in_a_variable_has_none() -> None:
    cluster = Cluster()
    cluster.run_for(10)
    assert not published(cluster)
    (note,) = cluster.trace.of(Note, source="cluster")
    assert "serviceaccount-controller" in note.text and PUBLISHER not in note.text
    cluster.close()


@pytest.mark.parametrize("content", ["", "no PEM", "-----BEGIN CERTIFICATE-----\nAAAA\n"])
def test_a_file_without_certificates_ends_the_start(
    content: str, bare_cluster: Cluster, tmp_path: Path
) -> None:
    flag = f"--root-ca-file={tmp_path}/ca.crt"
    with pytest.raises(InvalidOptions, match="no such file"):
        managed(bare_cluster, flag)
    (tmp_path / "ca.crt").write_text(content)
    with pytest.raises(InvalidOptions, match="does not contain any valid RSA or ECDSA cert"):
        managed(bare_cluster, flag)
    context = managed(bare_cluster, flag, "--controllers=job")
    assert context.skipped[PUBLISHER] == "disabled", "nobody reads it"
