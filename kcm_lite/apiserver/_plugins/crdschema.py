"""Apply a CRD's schema to a kind that is also registered as a Python class.

The server stores instances of the class. The fields that only the CRD declares are kept in
``unknown_fields``, as they are in the objects that a client reads from a real server.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from functools import partial
from typing import Any

import msgspec

from kcm_lite.api._codec.serial import convert, decode, encode, to_wire
from kcm_lite.api._custom.tree import Schema, field_schema, inner_schema
from kcm_lite.api._kinds.strategy import STRATEGIES, strategy_of
from kcm_lite.api._objects.paths import attribute_names
from kcm_lite.api.errors import NotFound
from kcm_lite.api.meta import Object, OpenObject, replace
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import Resource
from kcm_lite.apiserver._plugins.chain import WRITE, enable
from kcm_lite.apiserver.extensions import DEFINITIONS
from kcm_lite.apiserver.patch import patched
from kcm_lite.apiserver.registry import Plugin, Registry, invalid
from kcm_lite.apiserver.server import APIServer


def enforce_schemas(server: APIServer) -> None:
    """Enable the plugin when the first CRD appears, so that other clusters do not pay for it."""
    subresources = frozenset({"", "status"})
    plugin = Plugin("CRDSchema", WRITE, subresources=subresources, admit=partial(_admit, server))
    server.subscribe(DEFINITIONS.type, lambda _: enable(server.registry, plugin))


def definition_of(kind: type[Object], resources: Iterable[Resource]) -> Resource | None:
    """Return the version of a CRD that describes a registered class, if there is one."""
    for resource in resources:
        same_kind = resource.kind == kind.KIND and resource.type is not kind
        if same_kind and kind.API_VERSION in resource._versions:
            return resource._versions[kind.API_VERSION]
    return None


def as_written(obj: Object, manifest: Mapping[str, Any]) -> Object:
    """Return an object that encodes as its manifest, even where that has the class's defaults.

    The manifest's fields override later changes until the object is decoded again, as the plugin
    does.
    """
    fields = {key: value for key, value in manifest.items() if key != "metadata"}
    return replace(obj, unknown_fields=json.dumps(to_wire(fields)))


def _admit(
    server: APIServer, reg: Registry, request: Request, obj: Object, old: Object | None
) -> Object:
    crd = None if isinstance(obj, OpenObject) else definition_of(type(obj), server.kinds.own)
    if crd is None:
        return obj
    if request.subresource and not getattr(crd, f"has_{request.subresource}"):
        raise NotFound(f"the CRD of {obj.KIND} lacks the {request.subresource} subresource")
    stored = old and convert(_stored_form(old, crd.schema), crd.type)
    if request.subresource == "scale" or request.patch_type == "apply":
        sent = convert(_stored_form(obj, crd.schema), crd.type)
    elif stored and request.patch_type:  # decoding into the class has dropped unknown fields
        sent = patched(stored, request.patch_type, request.body)
    else:
        sent = convert(encode(obj), crd.type)
    meta, strategy = obj.metadata, strategy_of(crd)
    name = meta.name or (meta.generate_name and f"{meta.generate_name}x")  # it is generated later
    new = strategy.default(replace(sent, metadata=replace(meta, name=name)))
    if stored is None:
        new = strategy.prepare_for_create(new)
        causes = strategy.validate(new)
    elif request.subresource == "status":
        new = strategy.prepare_for_status_update(new, stored)
        causes = strategy.validate_status_update(new, stored)
    else:
        new = strategy.prepare_for_update(new, stored)
        causes = strategy.validate_update(new, stored)
    if causes:
        raise invalid(type(obj), meta.name or meta.generate_name, causes)
    typed = decode(encode(new) | {"apiVersion": obj.API_VERSION}, type(obj), keep=True)
    admitted: Object = STRATEGIES[type(obj)].default(replace(typed, metadata=meta))
    return admitted


def _stored_form(value: Any, schema: Schema) -> Any:
    """Encode a value as a real server would have stored it.

    Encoding omits a field that has the class's default value. If the schema requires the field or
    has its own default, a stored object cannot lack it, so the value was explicit.
    """
    if isinstance(value, tuple):
        return [_stored_form(item, inner_schema(schema, "items") or {}) for item in value]
    if isinstance(value, Mapping):
        return {k: _stored_form(item, field_schema(schema, k) or {}) for k, item in value.items()}
    wire = to_wire(value)
    if isinstance(value, msgspec.Struct):
        for key, attribute in attribute_names(type(value)).items():
            inner, item = field_schema(schema, key) or {}, getattr(value, attribute)
            explicit = "default" in inner or key in (schema.get("required") or ())
            if item is not None and (key in wire or explicit):
                wire[key] = _stored_form(item, inner)
    return wire
