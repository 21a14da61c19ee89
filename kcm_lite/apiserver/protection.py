"""Add the finalizer that protects a PersistentVolumeClaim from deletion while a pod uses it.

See: kubernetes ``plugin/pkg/admission/storage/storageobjectinuseprotection``.
"""

from __future__ import annotations

from kcm_lite.api.claims import PROTECTION
from kcm_lite.api.meta import Object, replace
from kcm_lite.api.request import Request
from kcm_lite.apiserver.registry import Registry


def protected(reg: Registry, request: Request, obj: Object, old: Object | None) -> Object:
    """Add the protection finalizer to a new PersistentVolumeClaim."""
    meta = obj.metadata
    if PROTECTION in meta.finalizers:
        return obj
    return replace(obj, metadata=replace(meta, finalizers=(*meta.finalizers, PROTECTION)))
