"""Validate paths within volumes.

See: kubernetes ``pkg/apis/core/validation`` (``ValidateLocalNonReservedPath``).
"""

from __future__ import annotations

from kcm_lite.api.validation.field import Causes, invalid


def no_steps_back(target: str, path: str) -> Causes:
    """Reject ``..`` segments, which could escape the volume."""
    if ".." in target.split("/"):
        return [invalid(path, target, "must not contain '..'")]
    return []


def descending(target: str, path: str) -> Causes:
    """Check that a path is relative and stays within its volume."""
    causes: Causes = []
    if target.startswith("/"):
        causes.append(invalid(path, target, "must be a relative path"))
    return causes + no_steps_back(target, path)


def not_reserved(target: str, path: str) -> Causes:
    """Check a projected file's path. Names starting with ``..`` are reserved for the kubelet."""
    causes = descending(target, path)
    if target.startswith("..") and not target.startswith("../"):
        causes.append(invalid(path, target, "must not start with '..'"))
    return causes
