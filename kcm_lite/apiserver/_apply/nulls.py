"""Reject the nulls that a server-side apply leaves in a custom resource. Other writes drop them."""

from __future__ import annotations

from kcm_lite.api._custom.versions import in_version, null_errors
from kcm_lite.api.meta import Object
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import resource_of
from kcm_lite.apiserver.registry import invalid


def reject_nulls(request: Request, merged: Object) -> None:
    """Raise `Invalid` if a field that is not nullable and has no default is null."""
    if causes := null_errors(in_version(resource_of(merged), request.api_version), merged):
        raise invalid(request.type, merged.metadata.name, causes)
