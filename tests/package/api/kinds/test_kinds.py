"""Which kinds an API server knows."""

import pytest

from kcm_lite.api.codec.fieldtable import type_of
from kcm_lite.api.custom.definition import resource_of_definition
from kcm_lite.api.kinds.catalog import BUILT_IN, REMOVED_IN, no_match
from kcm_lite.api.kinds.lookup import Kinds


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
    assert not BUILT_IN.keys() & REMOVED_IN.keys()
    assert all(type_of(*key) for key in BUILT_IN)


@pytest.fixture
def kinds() -> Kinds:
    names = {"kind": "Widget", "plural": "widgets", "singular": "gizmo", "shortNames": ["secret"]}
    versions = [
        {"name": "v1", "served": True, "storage": True},
        {"name": "v2", "served": True},
        {"name": "v3", "served": False},
    ]
    kinds = Kinds()
    kinds.add(
        resource_of_definition({"group": "example.com", "names": names, "versions": versions})
    )
    return kinds


def test_every_lookup_returns_the_storage_version(kinds: Kinds) -> None:
    for entry in kinds.entries():
        resource = kinds.find(entry.api_version, entry.kind)
        assert resource is not None
        assert resource.api_version == (entry.storage_version or entry.api_version)
        assert kinds.at(entry.api_version, entry.plural) is resource
        for name in (entry.kind, entry.plural, *entry.short_names):
            assert kinds.named(f"{name}.{entry.group}") is resource


@pytest.mark.parametrize(
    ("name", "kind"),
    [
        ("SECRET", "Secret"),
        ("secrets.v1.", "Secret"),
        ("deployments.v1.apps", "Deployment"),
        ("sc.storage", "StorageClass"),
        ("gizmo", "Widget"),
        ("widgets.v2.example.com", "Widget"),
        ("widgets.v3.example.com", None),
        ("pods.apps", None),
        ("", None),
    ],
)
def test_names_that_kubectl_accepts(kinds: Kinds, name: str, kind: str | None) -> None:
    resource = kinds.named(name)
    assert (resource and resource.kind) == kind


def test_custom_resources_belong_to_one_cluster(kinds: Kinds) -> None:
    assert kinds.groups()["example.com"] == ["v2", "v1"]
    assert Kinds().named("widgets") is None
