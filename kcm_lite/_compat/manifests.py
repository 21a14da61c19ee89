"""Released names for reading and applying manifests that the package no longer uses."""

RETAINED = frozenset(
    {"spec.strategy", "spec.volumes", "spec.resourceClaims", "status.resourceClaimStatuses"}
)
