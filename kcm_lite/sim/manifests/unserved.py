"""Say why a cluster skips a manifest."""

from collections.abc import Iterable

from kcm_lite.api.kinds.catalog import BUILT_IN, BUILT_IN_GROUPS


def is_misspelled_group(api_version: str, kind: str) -> bool:
    """Return whether a built-in kind has a group that cannot exist, since a CRD's has a dot."""
    group = api_version.rpartition("/")[0]
    return "." not in group and group not in BUILT_IN_GROUPS and bool(_versions_of(kind))


def misspelled_group_error(api_version: str, kind: str) -> str:
    """Return kubectl's error for such a manifest, with the remedy."""
    return f'no matches for kind "{kind}" in version "{api_version}" (use {_versions_of(kind)[0]})'


def why_unserved(api_version: str, kind: str) -> str:
    """Return why a cluster has no such kind, or an empty string if it only lacks a CRD."""
    if is_misspelled_group(api_version, kind):
        return f"{api_version} does not exist (use {_versions_of(kind)[0]})"
    if api_version.rpartition("/")[0] not in BUILT_IN_GROUPS:
        return ""
    if (api_version, kind) in BUILT_IN:
        return f"this Kubernetes version does not serve this kind in {api_version} yet"
    versions = _versions_of(kind)
    remedy = f" (use {versions[0]})" if versions else ""
    return f"the simulator does not serve the old API version {api_version}{remedy}"


def skipped_by_reason(manifests: Iterable[tuple[str, str, str]]) -> dict[str, list[str]]:
    """Group manifests, each an API version, a kind and a label, under headings with the reason."""
    groups: dict[str, list[str]] = {}
    for api_version, kind, label in manifests:
        reason = why_unserved(api_version, kind) or "the CRD is missing"
        groups.setdefault(f"skipped, because {reason}", []).append(label)
    return groups


def _versions_of(kind: str) -> list[str]:
    return [api_version for api_version, other in BUILT_IN if other == kind]
