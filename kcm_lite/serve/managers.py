"""Maintain ``metadata.managedFields`` for objects that clients write over HTTP.

Writes by the built-in controllers are not tracked, so fields that only they set have no owner.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from kcm_lite.api._fields import type_of
from kcm_lite.api.meta import Object, replace
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import resource_of
from kcm_lite.api.serial import decode, encode, format_time
from kcm_lite.apiserver.registry import Plugin, Registry
from kcm_lite.apiserver.server import APIServer
from kcm_lite.serve.apply import Manager, apply, entries_of, owners_of, taken_over
from kcm_lite.serve.ownership import ABSENT, Part

LONGEST_NAME = 128


def root_of(kind: type[Object]) -> Part:
    """Return the type information for a kind's fields."""
    name = type_of(kind.API_VERSION, kind.KIND)
    return Part(name or resource_of(kind).schema or {}, always=True)


class Managers:
    """Tracks field ownership on one API server.

    Attributes:
        writing: The field manager of the current write, or None if the write is not tracked.
    """

    def __init__(self, server: APIServer) -> None:
        self.writing: Manager | None = None
        reg = server.registry
        verbs = frozenset({"create", "update"})
        reg.plugins = (*reg.plugins, Plugin("ManagedFields", verbs, admit=self.admit))
        reg.chains.clear()

    @contextmanager
    def write(self, who: Manager | None) -> Iterator[None]:
        """Attribute all writes inside the ``with`` block to a field manager."""
        before, self.writing = self.writing, who
        try:
            yield
        finally:
            self.writing = before

    def admit(self, reg: Registry, request: Request, new: Object, old: Object | None) -> Object:
        """Update ``metadata.managedFields`` during admission."""
        who = self.writing
        if who is None:
            return new
        before = old.metadata.managed_fields if old is not None else ()
        given = new.metadata.managed_fields or before
        owners = owners_of(entry for entry in given if entry)
        was: Any = ABSENT if old is None else _without_status(old)
        owners = taken_over(owners, who, was, _without_status(new), root_of(type(new)))
        entries = entries_of(owners, given, format_time(reg.clock.timestamp()))
        return replace(new, metadata=replace(new.metadata, managed_fields=entries))

    def apply(
        self, server: APIServer, request: Request, who: Manager, *, force: bool, write: Any
    ) -> Object:
        """Handle a server-side apply request.

        Args:
            server: The API server.
            request: The patch request, whose body is the manifest.
            who: The field manager.
            force: Whether to take ownership of conflicting fields.
            write: The function that performs the create or update.
        """
        kind, place = request.type, (request.namespace, request.name)
        key = "/".join(filter(None, place))
        live = server.store.tables[kind].objects.get(key)
        manifest = decode(request.body, kind)
        given = _status_only(manifest) if request.subresource else _without_status(manifest)
        given = said(given, request.body)
        was = None if live is None else _as_applied(live, request.subresource)
        before = live.metadata.managed_fields if live is not None else ()
        merged, owners = apply(was, given, owners_of(before), who, root_of(kind), force=force)
        now = format_time(server.registry.clock.timestamp())
        entries = entries_of(owners, before, now)
        if live is None:
            obj = decode(_named(merged, request), kind)
            obj = replace(obj, metadata=replace(obj.metadata, managed_fields=entries))
            return _done(write(replace(request, verb="create", body=obj)))
        wire = {**encode(live), **merged}
        for part in was or ():
            if part not in merged:
                wire.pop(part, None)
        meta = decode(wire, kind).metadata
        version = manifest.metadata.resource_version or live.metadata.resource_version
        new = decode(wire, kind)
        new = replace(new, metadata=replace(meta, managed_fields=entries, resource_version=version))
        if replace(new, metadata=replace(meta, managed_fields=before)) == live and _same(
            before, entries
        ):
            return live
        return _done(write(replace(request, verb="update", body=new)))


def said(wire: Any, manifest: Any) -> Any:
    """Return only those fields of a serialized object that its manifest specifies."""
    if isinstance(wire, Mapping) and isinstance(manifest, Mapping):
        return {key: said(one, manifest[key]) for key, one in wire.items() if key in manifest}
    if isinstance(wire, list) and isinstance(manifest, list) and len(wire) == len(manifest):
        return [said(*pair) for pair in zip(wire, manifest, strict=True)]
    return wire


def _done(obj: Any) -> Object:
    assert isinstance(obj, Object)
    return obj


def _same(before: Any, after: Any) -> bool:
    return owners_of(before) == owners_of(after)


def _named(merged: Mapping[str, Any], request: Request) -> dict[str, Any]:
    meta = {**(merged.get("metadata") or {}), "name": request.name}
    return {**merged, "metadata": meta}


def _without_status(obj: Object) -> dict[str, Any]:
    wire = encode(obj)
    if resource_of(obj).has_status:
        wire.pop("status", None)
    return wire


def _status_only(obj: Object) -> dict[str, Any]:
    wire = encode(obj)
    return {key: wire[key] for key in ("apiVersion", "kind", "metadata", "status") if key in wire}


def _as_applied(obj: Object, subresource: str) -> dict[str, Any]:
    return _status_only(obj) if subresource else _without_status(obj)
