"""Which kinds an API server knows."""

from __future__ import annotations

import pytest
from kcm_lite.api.served import REMOVED, SERVED

from kcm_lite.api._catalog import no_match
from kcm_lite.api.scheme import RESOURCES


@pytest.mark.parametrize(
    ("version", "kind", "hint"),
    [
        (
            "autoscaling/v2beta2",
            "HorizontalPodAutoscaler",
            "removed in 1.26, use autoscaling/v2",
        ),
        ("extensions/v1beta1", "Ingress", "removed in 1.22, use networking.k8s.io/v1"),
        ("policy/v1beta1", "PodSecurityPolicy", "removed in 1.25, with no replacement"),
        ("v1", "Deployment", "use apps/v1"),
        ("apps/v2", "Deployment", "use apps/v1"),
        ("apps/v1", "Deploymnt", 'did you mean "Deployment"?'),
        ("apps/v1", "DEPLOYMENT", 'did you mean "Deployment"?'),
    ],
)
def test_a_kind_that_is_not_served(version: str, kind: str, hint: str) -> None:
    assert (
        no_match(version, kind) == f'no matches for kind "{kind}" in version "{version}" ({hint})'
    )


def test_an_earlier_release_serves_what_it_had() -> None:
    assert no_match("batch/v1beta1", "CronJob", "1.24") == ""
    assert "removed in 1.25" in no_match("batch/v1beta1", "CronJob", "1.25")


def test_other_groups_may_have_any_kind() -> None:
    assert no_match("example.com/v1", "Deploymnt") == ""
    assert no_match("gateway.networking.k8s.io/v1", "Gateway") == ""


def test_the_tables_agree() -> None:
    assert all(r.kind in SERVED[r.type.API_VERSION] for r in RESOURCES)
    assert not SERVED.keys() & REMOVED.keys()
