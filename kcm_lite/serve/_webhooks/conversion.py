"""Convert custom resources between API versions with the webhook of their CRD.

All versions of a kind share one class, so a stored object that is not in the class's version has
``apiVersion`` among its fields. The rest of the server sees objects without that mark, in the
version of the request. See: k8s.io/apiextensions-apiserver ``pkg/apiserver/conversion``.
"""

from __future__ import annotations

import copy
from collections import ChainMap, deque
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple, cast

import msgspec

from kcm_lite.api._codec.serial import DecodeError, decode, encode
from kcm_lite.api._custom.definition import storage_name
from kcm_lite.api._custom.schemas import pruned
from kcm_lite.api._custom.versions import as_stored, in_version, marked, version_of
from kcm_lite.api._objects.equality import json_equal
from kcm_lite.api.core import ResourceQuota
from kcm_lite.api.errors import StatusError
from kcm_lite.api.golang import quote
from kcm_lite.api.meta import Object, OpenObject, object_key, replace
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import BY_TYPE, Resource
from kcm_lite.api.validation.field import aggregate
from kcm_lite.api.validation.meta import validate_annotations, validate_labels
from kcm_lite.apiserver.admission import quotas
from kcm_lite.apiserver.extensions import DEFINITIONS
from kcm_lite.apiserver.registry import Registry, key_of, record
from kcm_lite.apiserver.server import serve
from kcm_lite.apiserver.store import Store, Table, commit
from kcm_lite.serve._webhooks.client import CallError, Endpoint, Services, endpoint_of
from kcm_lite.serve._webhooks.exchange import Call, Exchange, Response, review_version

TIMEOUT = 30


class _Result(msgspec.Struct):
    status: str | None = None
    message: str | None = None


class _Converted(Response):
    result: _Result | None = None
    converted_objects: list[dict[str, Any]] | None = None


class Converter(NamedTuple):
    """The conversion webhook of a CRD. ``endpoint`` is None if it cannot be called."""

    resource: Resource
    endpoint: Endpoint | None
    review_version: str
    storage_version: str

    def skipped(self) -> str:
        """Return the message that the webhook was not called."""
        name = quote(self.resource.group_resource)
        return f"kcm-lite did not call the conversion webhook of the CRD {name}"

    def version_for(self, request: Request) -> str:
        """Return the API version in which a request sees objects."""
        return request.api_version or self.storage_version

    def convert(self, exchange: Exchange, objects: Sequence[Object], target: str) -> list[Object]:
        """Return marked objects in another version, without marks.

        Raises:
            StatusError: The webhook failed.
        """
        converted = [marked(obj, obj.API_VERSION) for obj in objects]
        positions = [i for i, obj in enumerate(objects) if version_of(obj) != target]
        if not positions or self.endpoint is None:
            return converted
        documents = [encode(objects[i]) for i in positions]
        request = {"desiredAPIVersion": target, "objects": documents}
        # The timestamps in the metadata can differ when the request runs again.
        key = target, repr([_without_timestamps(document) for document in documents])
        api_version = f"apiextensions.k8s.io/{self.review_version}"
        call = Call(key, self.endpoint, api_version, "ConversionReview", request, TIMEOUT)
        source = f"conversion webhook for {documents[0]['apiVersion']}, Kind={self.resource.kind}"
        try:
            response = exchange.response(call, _Converted)
            if (result := response.result or _Result()).status != "Success":
                status = f"response.result.status was '{result.status or ''}', not 'Success'"
                raise CallError(result.message or status)
        except CallError as error:
            raise StatusError(f"{source} failed: {error}") from None
        if (count := len(results := response.converted_objects or [])) != len(documents):
            raise StatusError(f"{source} returned {count} objects, expected {len(documents)}")
        for i, document in zip(positions, results, strict=True):
            try:
                converted[i] = self._read(document, objects[i], target)
            except (CallError, DecodeError) as error:
                raise StatusError(f"{source} returned invalid object: {error}") from None
        return converted

    def _read(self, document: Mapping[str, Any], original: Object, target: str) -> Object:
        """Decode a converted object. Of its metadata, only labels and annotations can change."""
        for field, expected in (("apiVersion", target), ("kind", original.KIND)):
            if (received := document.get(field)) != expected:
                raise CallError(f"invalid {field} (expected {expected}, received {received})")
        fields = pruned(document, in_version(self.resource, target).schema)
        obj = decode({**fields, "apiVersion": original.API_VERSION}, type(original))
        before, after = original.metadata, obj.metadata
        for field in ("name", "namespace", "UID"):
            if (old := getattr(before, field.lower())) != (new := getattr(after, field.lower())):
                raise CallError(f"must have the same {field}: {old} != {new}")
        causes = validate_labels(after.labels, "metadata.labels")
        if causes := causes + validate_annotations(after.annotations, "metadata.annotations"):
            raise CallError(aggregate(causes))
        metadata = replace(before, labels=after.labels, annotations=after.annotations)
        return replace(obj, metadata=metadata)


def _without_timestamps(document: dict[str, Any]) -> dict[str, Any]:
    metadata = {**document.get("metadata", {}), "creationTimestamp": None, "managedFields": None}
    return {**document, "metadata": metadata}


def converter_of(store: Store, services: Services, kind: type[Object]) -> Converter | None:
    """Return the conversion webhook that a kind has now, if any."""
    if (resource := BY_TYPE.get(kind)) is None or not resource._versions:
        return None
    crd = store.tables[DEFINITIONS.type].objects.get(resource.group_resource)
    spec = crd.extra["spec"] if isinstance(crd, OpenObject) else {}
    if (conversion := spec.get("conversion") or {}).get("strategy") != "Webhook":
        return None
    return Converter(
        store.tables[kind].resource,
        endpoint_of(conversion["webhook"]["clientConfig"], services),
        review_version(conversion["webhook"]["conversionReviewVersions"]),
        f"{resource.group}/{storage_name(spec)[0]}",
    )


def serve_converted(
    reg: Registry, converter: Converter, exchange: Exchange | None, request: Request
) -> Any:
    """Handle a create, update, patch or scale request in its version, and store the result.

    The request runs on a copy of the table that has the object in that version. Without an
    exchange, a new object is stored as it is, and is converted when a client reads it.
    """
    resource, table = converter.resource, reg.store.tables[request.type]
    version, key = converter.version_for(request), key_of(request.namespace, request.name)
    scratch = _scratch(reg, table)
    copied = scratch.store.tables[request.type]
    if (old := table.objects.get(key) if request.verb != "create" else None) is not None:
        seen = converter.convert(exchange, [old], version)[0] if exchange else old
        copied.objects[key] = marked(seen, old.API_VERSION)
    result = serve(scratch, replace(request, dry_run=False))
    if request.verb == "get":
        return result
    new = copied.objects.get(key) if old else result
    if new is None:  # its last finalizer was removed
        result = marked(result, version)
    else:
        if exchange:
            new = converter.convert(exchange, [marked(new, version)], converter.storage_version)[0]
        new = as_stored(resource, marked(new, converter.storage_version if exchange else version))
        new = _with_resource_version(new, old.metadata.resource_version if old else "")
    if not request.dry_run:
        new = _store(reg, table, request, old, new)
    if new is not None and request.subresource == "scale":
        return _with_resource_version(result, new.metadata.resource_version)
    return new or result


def _scratch(reg: Registry, table: Table) -> Registry:
    """Return a registry in which a write changes neither its table nor a quota."""
    copies = {
        source.resource.type: Table(
            replace(source.resource, _versions={}), deque(maxlen=1), dict(source.objects)
        )
        for source in (table, reg.store.tables[ResourceQuota])
    }
    scratch = copy.copy(reg)
    scratch.store = Store(cast(Any, ChainMap(copies, reg.store.tables)), reg.store.revision)
    scratch.trace = None
    return scratch


def _store(
    reg: Registry, table: Table, request: Request, old: Object | None, new: Object | None
) -> Object | None:
    obj = new or old
    assert obj is not None
    if old is None:
        quotas(reg, request, obj, None)
    stored = old if json_equal(new, old) else commit(reg.store, table, object_key(obj), old, new)
    record(reg, request, obj.metadata.name, old, new and stored)
    return new and stored


def _with_resource_version(obj: Object, version: str) -> Object:
    return replace(obj, metadata=replace(obj.metadata, resource_version=version))
