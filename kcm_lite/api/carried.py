"""Types of which we model only some fields; the others are carried as they are.

They are checked all the same, by the table of `kcm_lite.api.fields`: a value of a wrong type is
refused, and a strict reading refuses names that Kubernetes does not have.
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
    coordination.LeaseSpec: "coordination.v1.LeaseSpec",  # what it does not name is dropped
}
"""What such a type is called in the table."""

CARRIED: dict[type[msgspec.Struct], frozenset[str]] = {
    struct: names_of(name) - {field.encode_name for field in msgspec.structs.fields(struct)}
    for struct, name in TYPES.items()
}
"""The fields that each type does not name."""
