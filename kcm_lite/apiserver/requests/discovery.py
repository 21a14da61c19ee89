"""API discovery: versions, groups and resources, in both the legacy and aggregated formats.

See: k8s.io/apiserver ``pkg/endpoints/discovery``.
"""

import hashlib
from base64 import b64encode
from collections.abc import Iterator
from typing import Any

from kcm_lite.api.kinds.catalog import CURRENT_RELEASE, LATEST, APIResource
from kcm_lite.api.kinds.lookup import Kinds

AGGREGATED = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"

_MAJOR, _MINOR = CURRENT_RELEASE
VERSION = {
    "major": str(_MAJOR),
    "minor": str(_MINOR),
    "emulationMajor": str(_MAJOR),
    "emulationMinor": str(_MINOR),
    "minCompatibilityMajor": str(_MAJOR),
    "minCompatibilityMinor": str(_MINOR - 1),
    "gitVersion": f"v{LATEST}.2+kcm-lite",
    "gitCommit": "",
    "gitTreeState": "",
    "buildDate": "1970-01-01T00:00:00Z",
    "goVersion": "",
    "compiler": "",
    "platform": "linux/amd64",
}


CHANGES = ("get", "patch", "update")
SUBRESOURCES: dict[str, tuple[str, str, tuple[str, ...]]] = {
    "scale": ("autoscaling/v1", "Scale", CHANGES),
    "binding": ("", "Binding", ("create",)),
    "eviction": ("policy/v1", "Eviction", ("create",)),
    "finalize": ("", "", ("update",)),
    "log": ("", "", ("get",)),
    "token": ("authentication.k8s.io/v1", "TokenRequest", ("create",)),
}
"""The API version, kind and verbs of each subresource. Unlisted ones behave like ``status``."""


def versions(address: str) -> dict[str, Any]:
    """Return the response for ``/api``."""
    addresses = [{"clientCIDR": "0.0.0.0/0", "serverAddress": address}]
    return {"kind": "APIVersions", "versions": ["v1"], "serverAddressByClientCIDRs": addresses}


def group_of(name: str, names: list[str]) -> dict[str, Any]:
    """Return the description of a group."""
    listed = [{"groupVersion": f"{name}/{version}", "version": version} for version in names]
    return {"name": name, "versions": listed, "preferredVersion": listed[0]}


def group_list(served: Kinds) -> dict[str, Any]:
    """Return the response for ``/apis``."""
    listed = [group_of(name, names) for name, names in served.groups().items() if name]
    return {"kind": "APIGroupList", "apiVersion": "v1", "groups": listed}


def resource_list(served: Kinds, api_version: str) -> dict[str, Any] | None:
    """Return the resources of a version; None if there is no such version."""
    resources = [item for entry in _entries(served, api_version) for item in _resources(entry)]
    if not resources:
        return None
    head = {"kind": "APIResourceList"} | ({} if api_version == "v1" else {"apiVersion": "v1"})
    return {**head, "groupVersion": api_version, "resources": resources}


def _entries(served: Kinds, api_version: str) -> list[APIResource]:
    return [entry for entry in served.entries() if entry.api_version == api_version]


def _resources(entry: APIResource) -> Iterator[dict[str, Any]]:
    yield {
        "name": entry.plural,
        "singularName": entry.singular or entry.kind.lower(),
        "namespaced": entry.namespaced,
        "kind": entry.kind,
        "verbs": list(entry.verbs),
        **_named(entry),
        **({"storageVersionHash": _storage_hash(entry)} if "watch" in entry.verbs else {}),
    }
    for subresource in _subresources(entry):
        yield {
            "name": f"{entry.plural}/{subresource['subresource']}",
            "singularName": "",
            "namespaced": entry.namespaced,
            **{key: value for key, value in subresource["responseKind"].items() if value},
            "verbs": subresource["verbs"],
        }


def _subresources(entry: APIResource) -> Iterator[dict[str, Any]]:
    """Yield the description of each subresource in the aggregated format."""
    for name in entry.subresources:
        api_version, kind, verbs = SUBRESOURCES.get(name, ("", "", CHANGES))
        group, _, version = api_version.rpartition("/")
        response_kind = {"group": group, "version": version, "kind": kind or entry.kind}
        yield {"subresource": name, "responseKind": response_kind, "verbs": list(verbs)}


def _named(entry: APIResource) -> dict[str, Any]:
    names = {"shortNames": list(entry.short_names), "categories": list(entry.categories)}
    return {key: value for key, value in names.items() if value}


def _storage_hash(entry: APIResource) -> str:
    group, _, version = entry.api_version.rpartition("/")
    digest = hashlib.sha256(f"{group}/{version}/{entry.kind}".encode()).digest()
    return b64encode(digest[:8]).decode()


def aggregated(served: Kinds, core: bool) -> dict[str, Any]:
    """Return the aggregated discovery document for the core group or for all other groups."""
    items = []
    for group, names in served.groups().items():
        if (group == "") is core:
            listed = []
            for version in names:
                entries = _entries(served, f"{group}/{version}" if group else version)
                resources = [_described(entry) for entry in entries]
                listed.append({"version": version, "resources": resources, "freshness": "Current"})
            items.append({"metadata": {"name": group} if group else {}, "versions": listed})
    return {
        "kind": "APIGroupDiscoveryList",
        "apiVersion": "apidiscovery.k8s.io/v2",
        "metadata": {},
        "items": items,
    }


def _described(entry: APIResource) -> dict[str, Any]:
    return {
        "resource": entry.plural,
        "responseKind": {"group": "", "version": "", "kind": entry.kind},
        "scope": "Namespaced" if entry.namespaced else "Cluster",
        "singularResource": entry.singular or entry.kind.lower(),
        "verbs": list(entry.verbs),
        **_named(entry),
        **({"subresources": list(_subresources(entry))} if entry.subresources else {}),
    }
