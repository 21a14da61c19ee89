"""Build the request of an AdmissionReview, and interpret its response.

See: k8s.io/apiserver ``pkg/admission/plugin/webhook``, in ``request`` and ``errors``.
"""

from collections.abc import Mapping
from typing import Any

import msgspec

from kcm_lite.api.codec.serial import to_wire
from kcm_lite.api.errors import (
    BadRequest,
    Conflict,
    Forbidden,
    Invalid,
    NotFound,
    StatusError,
    TooManyRequests,
)
from kcm_lite.api.golang import quote
from kcm_lite.api.meta import DeleteOptions
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import resource_of
from kcm_lite.apiserver.auth.users import User, UserRequest, account_user
from kcm_lite.apiserver.plugins.matching import Write
from kcm_lite.serve.webhooks.client import CallError
from kcm_lite.serve.webhooks.exchange import InvalidResponse, Response

_ERRORS = {
    kind.code: kind
    for kind in (BadRequest, Forbidden, NotFound, Conflict, Invalid, TooManyRequests)
}
"""The errors that controllers tell apart."""


class _UndecodablePatch(CallError):
    context = "received undecodable patch in webhook response"


class _Status(msgspec.Struct):
    code: int | None = None
    reason: str | None = None
    message: str | None = None
    details: dict[str, Any] | None = None


class Verdict(Response):
    """The response of an AdmissionReview."""

    allowed: bool | None = None
    status: _Status | None = None
    patch: bytes | None = None
    patch_type: str | None = None
    warnings: list[str] | None = None

    def check_patch(self, *, mutating: bool) -> None:
        """Raise `InvalidResponse` if the patch and its type break the rules of version v1."""
        if not mutating and (self.patch or self.patch_type is not None):
            field = "patch" if self.patch else "patchType"
            raise InvalidResponse(f"validating webhook may not return response.{field}")
        if bool(self.patch) != (self.patch_type is not None):
            given, missing = ("patch", "patchType") if self.patch else ("patchType", "patch")
            raise InvalidResponse(f"webhook returned response.{given} but not response.{missing}")
        if self.patch_type not in (None, "JSONPatch"):
            raise InvalidResponse(f"unsupported patch type {quote(self.patch_type or '')}")

    def operations(self) -> list[Mapping[str, Any]]:
        """Return the decoded JSON patch, or raise `CallError`."""
        try:
            decoded = msgspec.json.decode(self.patch or b"[]", type=list[Mapping[str, Any]] | None)
            return decoded or []
        except (ValueError, RecursionError) as error:
            raise _UndecodablePatch(str(error)) from None

    def denial(self, webhook: str) -> StatusError:
        """Return the error for the client, which has the webhook's code, reason and details."""
        status = self.status or _Status()
        code = status.code if status.code and 400 <= status.code <= 999 else 400
        why = f": {text}" if (text := status.message or status.reason) else " without explanation"
        message = f"admission webhook {quote(webhook)} denied the request{why}"
        error = _ERRORS.get(code, StatusError)(message)
        fields = {"reason": status.reason, "details": status.details, "code": code}
        error._status = {key: value for key, value in fields.items() if value}
        return error


def admission_request(write: Write, api_version: str, dry_run: bool) -> dict[str, Any]:
    """Return the request of an AdmissionReview in an API version, without its objects."""
    request, obj = write.request, write.objects[0]
    resource = resource_of(request.type)
    requested = request.api_version or resource.api_version

    def kind(version: str) -> dict[str, str]:  # a subresource can have its own kind
        return _split(version if type(obj) is request.type else obj.API_VERSION, kind=obj.KIND)

    is_collection = request.verb == "deletecollection"
    fields = {
        "kind": kind(api_version),
        "resource": _split(api_version, resource=resource.plural),
        "subResource": request.subresource,
        "requestKind": kind(requested),
        "requestResource": _split(requested, resource=resource.plural),
        "requestSubResource": request.subresource,
        "name": "" if is_collection else obj.metadata.name,
        "namespace": request.namespace or (request.name if resource.plural == "namespaces" else ""),
        "operation": write.operation,
        "userInfo": _user_of(request).info(),
    }
    options = _options(request, write.operation) | ({"dryRun": ["All"]} if dry_run else {})
    present = {key: value for key, value in fields.items() if value}
    return {**present, "dryRun": dry_run, "options": options}


def _split(api_version: str, **more: str) -> dict[str, str]:
    group, _, version = api_version.rpartition("/")
    return {"group": group, "version": version, **more}


def _user_of(request: Request) -> User:
    """Return the client, or the ServiceAccount that a built-in controller has upstream."""
    if isinstance(request, UserRequest):
        return request.user
    return account_user("kube-system", request.agent)


def _options(request: Request, operation: str) -> dict[str, Any]:
    fields: Mapping[str, Any] = {}
    if operation == "DELETE":
        fields = to_wire(request.options or DeleteOptions())
    elif request.field_manager not in ("", request.agent):  # which is the default
        fields = {"fieldManager": request.field_manager}
    return {"kind": f"{operation.title()}Options", "apiVersion": "meta.k8s.io/v1", **fields}
