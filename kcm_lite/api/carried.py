"""Partially modelled types, whose remaining fields are passed through as raw data.

Those fields are still checked against the table in `kcm_lite.api.fields`. Values of the wrong type
are rejected, and strict decoding also rejects unknown fields.
"""

from __future__ import annotations

import msgspec

from kcm_lite.api import claims, coordination, core, meta, services
from kcm_lite.api.fields import names_of

TYPES: dict[type[msgspec.Struct], str] = {
    **{
        struct: f"core.v1.{struct.__name__}"
        for struct in (
            core.PodSpec,
            core.PodStatus,
            core.Container,
            core.ContainerPort,
            core.ContainerState,
            core.ContainerStatus,
            core.ResourceRequirements,
            core.ResourceQuotaSpec,
            core.NodeSpec,
            core.NodeStatus,
        )
    },
    services.ServiceSpec: "core.v1.ServiceSpec",
    services.ServiceStatus: "core.v1.ServiceStatus",
    services.Endpoint: "discovery.v1.Endpoint",
    meta.ObjectMeta: "meta.v1.ObjectMeta",
    claims.PersistentVolumeClaimSpec: "core.v1.PersistentVolumeClaimSpec",
    claims.PersistentVolumeClaimStatus: "core.v1.PersistentVolumeClaimStatus",
    coordination.LeaseSpec: "coordination.v1.LeaseSpec",  # unmodelled fields are dropped
}
"""The name of each partially modelled type in the field table."""

CARRIED: dict[type[msgspec.Struct], frozenset[str]] = {
    struct: names_of(name) - {field.encode_name for field in msgspec.structs.fields(struct)}
    for struct, name in TYPES.items()
}
"""The fields that each type does not model."""
