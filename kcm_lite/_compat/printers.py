"""Released names of the table printers, and the merge keys by field name."""

from __future__ import annotations

from kcm_lite.api._patchmeta import patch_meta

_MERGED_LISTS = """
    addresses allocatedResourcesStatus conditions containers env ephemeralContainers hostAliases
    hostIPs imagePullSecrets initContainers metadata.finalizers ownerReferences podCIDRs podIPs
    ports resourceClaimStatuses resourceClaims schedulingGates secrets spec.ports
    topologySpreadConstraints volumeDevices volumeMounts volumes
"""
MERGE_KEYS = {p: patch_meta(*p.rpartition(".")[::2]).merge_key for p in _MERGED_LISTS.split()}
