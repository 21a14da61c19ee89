"""Bootstrap tokens sign ``cluster-info``, and are deleted when they expire."""

from contextlib import closing
from datetime import timedelta

import pytest

from kcm_lite.api.kinds.lookup import untyped
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.input.durations import START
from tests.support.certificates import bootstrap_token, cluster_info

# What kube-controller-manager 1.34 writes for the content "hello" and abcdef.0123456789abcdef.
SIGNATURE = "eyJhbGciOiJIUzI1NiIsImtpZCI6ImFiY2RlZiJ9..MxsnbCjBaYzcbNIFa06F-wuF9LX26rhMlrL4zA1511s"


@pytest.fixture
def cluster():
    with closing(Cluster(controllers=["bootstrap-signer", "token-cleaner"])) as made:
        yield made


def expiring(token_id, seconds, **more):
    expiration = (START + timedelta(seconds=seconds)).isoformat()
    return bootstrap_token(token_id, expiration=expiration, **more)


def data(cluster):
    cluster.run_for(1)
    return cluster.object("configmap/cluster-info", namespace="kube-public").data


def tokens(cluster):
    found = cluster.objects(untyped("v1", "Secret"), namespace="")
    return {secret.metadata.name.removeprefix("bootstrap-token-") for secret in found}


def test_the_signatures_follow_the_tokens_and_the_content(cluster):
    cluster.apply([cluster_info("hello", other="kept"), bootstrap_token("abcdef")])
    expected = {"kubeconfig": "hello", "other": "kept", "jws-kubeconfig-abcdef": SIGNATURE}
    assert data(cluster) == expected
    cluster.apply(cluster_info("changed"))
    assert data(cluster)["jws-kubeconfig-abcdef"] != SIGNATURE
    cluster.delete("secret/bootstrap-token-abcdef", namespace="kube-system")
    assert data(cluster) == {"kubeconfig": "changed"}


@pytest.mark.parametrize(
    "token",
    [
        bootstrap_token("abcdef", "default"),
        bootstrap_token("abcdef") | {"type": "Opaque"},
        bootstrap_token("abcdefg"),
        bootstrap_token("abcdef", **{"token-id": "uvwxyz"}),
        bootstrap_token("abcdef", **{"token-secret": ""}),
        bootstrap_token("abcdef", **{"usage-bootstrap-signing": "false"}),
        bootstrap_token("abcdef", expiration="tomorrow"),
        expiring("abcdef", -1),
    ],
)
def test_an_unusable_token_gets_no_signature(token):
    with closing(Cluster(controllers=["bootstrap-signer"])) as cluster:
        cluster.apply([cluster_info("hello", **{"jws-kubeconfig-abcdef": "old"}), token])
        assert data(cluster) == {"kubeconfig": "hello"}


def test_a_token_is_deleted_when_it_expires(cluster):
    cluster.apply([expiring("minute", 60), expiring("longer", 60), bootstrap_token("always")])
    cluster.apply(bootstrap_token("broken", expiration="2026-13-01"))
    cluster.apply(expiring("others", -1, namespace="default"))
    cluster.run_until(59)
    assert tokens(cluster) == {"minute", "longer", "always", "others"}
    cluster.apply(expiring("longer", 120))
    cluster.run_until(61)
    assert tokens(cluster) == {"longer", "always", "others"}
    cluster.run_until(121)
    assert tokens(cluster) == {"always", "others"}


def test_both_controllers_are_off_by_default():
    with closing(Cluster()) as cluster:
        cluster.apply([cluster_info("hello"), bootstrap_token("abcdef"), expiring("uvwxyz", -1)])
        assert (data(cluster), tokens(cluster)) == ({"kubeconfig": "hello"}, {"abcdef", "uvwxyz"})
