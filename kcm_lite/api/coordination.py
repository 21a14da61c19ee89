"""Lease types. See: k8s.io/api ``coordination/v1``."""

from typing import ClassVar

from kcm_lite.api.meta import Int32, MicroTime, Object, Struct


class LeaseSpec(Struct, frozen=True, kw_only=True):
    """A lease's holder, duration and renewal time. ``holder_identity`` is empty once released."""

    holder_identity: str | None = None
    lease_duration_seconds: Int32 | None = None
    acquire_time: MicroTime | None = None
    renew_time: MicroTime | None = None
    lease_transitions: Int32 | None = None


class Lease(Object, frozen=True, kw_only=True):
    """A lock that expires unless renewed, used for leader election and node heartbeats."""

    API_VERSION: ClassVar[str] = "coordination.k8s.io/v1"
    KEPT: ClassVar[tuple[str, ...]] = ("spec",)

    spec: LeaseSpec = LeaseSpec()
