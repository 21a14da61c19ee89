"""Look up built-in kinds, kinds registered in Python, and custom resources by URL path."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

from kcm_lite.api.catalog import ALL_VERBS, Entry, catalog
from kcm_lite.api.plain import plain
from kcm_lite.api.scheme import BY_KIND, RESOURCES, Resource
from kcm_lite.apiserver.extensions import Extensions

KEPT_IN = {
    ("events.k8s.io/v1", "events"): "v1",
    ("autoscaling/v1", "horizontalpodautoscalers"): "autoscaling/v2",
}
"""The storage version of each resource that is also served in another API version."""

CUSTOM_VERBS = ("delete", "deletecollection", "get", "list", "patch", "create", "update", "watch")


class Custom(NamedTuple):
    """A version of a custom resource."""

    entry: Entry
    resource: Resource
    version: Mapping[str, Any]


class ServedKinds:
    """The kinds that an API server serves.

    Args:
        extensions: The server's custom resources.
    """

    def __init__(self, extensions: Extensions) -> None:
        self.extensions = extensions

    def groups(self) -> dict[str, list[str]]:
        """Return the versions of each group in the order of discovery; the core group is ""."""
        out: dict[str, list[str]] = {}
        for entry in self.entries():
            group, _, version = entry.api_version.rpartition("/")
            versions = out.setdefault(group, [])
            if version not in versions:
                versions.append(version)
        return out

    def entries(self) -> list[Entry]:
        """Return the discovery entries of all resources."""
        known = catalog()
        out = list(known.values())
        out += [entry_of(r) for r in RESOURCES if (r.api_version, r.plural) not in known]
        return out + [custom.entry for custom in self.custom()]

    def custom(self) -> list[Custom]:
        """Return the custom resources in all versions that are served."""
        out = []
        for resource, spec in self.extensions.by_name.values():
            for version in spec["versions"]:
                if version.get("served"):
                    out.append(Custom(_custom_entry(spec, version), resource, version))
        return out

    def at(self, api_version: str, plural: str) -> Resource | None:
        """Return the resource for an API version and plural name, or None."""
        api_version = KEPT_IN.get((api_version, plural), api_version)
        entry = catalog().get((api_version, plural))
        if entry is not None:
            found = BY_KIND.get((api_version, entry.kind))
            return found or plain(api_version, entry.kind)
        for resource in RESOURCES:
            if (resource.api_version, resource.plural) == (api_version, plural):
                return resource
        found_custom = self.custom_at(api_version, plural)
        return found_custom.resource if found_custom else None

    def custom_at(self, api_version: str, plural: str) -> Custom | None:
        """Return the custom resource for an API version and plural name, or None."""
        place = api_version, plural
        return next((c for c in self.custom() if c.entry[:2] == place), None)


def entry_of(resource: Resource) -> Entry:
    """Return the discovery entry for a kind that is not built into Kubernetes."""
    parts = (("scale", resource.has_scale), ("status", resource.has_status))
    return Entry(
        resource.api_version,
        resource.plural,
        resource.kind,
        resource.namespaced,
        resource.short_names,
        (),
        tuple(name for name, has in parts if has),
        ALL_VERBS,
    )


def _custom_entry(spec: Mapping[str, Any], version: Mapping[str, Any]) -> Entry:
    names, parts = spec["names"], version.get("subresources") or {}
    return Entry(
        f"{spec['group']}/{version['name']}",
        names["plural"],
        names["kind"],
        spec.get("scope") != "Cluster",
        tuple(names.get("shortNames") or ()),
        tuple(names.get("categories") or ()),
        tuple(name for name in ("status", "scale") if name in parts),
        CUSTOM_VERBS,
        names["singular"],
    )
