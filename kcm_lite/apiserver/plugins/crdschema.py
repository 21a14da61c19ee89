"""Apply a CRD's schema to a kind that is also registered as a Python class.

The server stores instances of the class. The fields that only the CRD declares are kept in
``unknown_fields``, as they are in the objects that a client reads from a real server.

The class cannot tell an omitted field from a zero value, but the schema can. So the first plugin
prunes and defaults the object as a document, mutating admission changes that document, and the
second plugin validates and decodes it.
"""

import json
from collections.abc import Iterable, Mapping
from functools import partial
from typing import Any

import msgspec

from kcm_lite.api.codec.serial import convert, decode, encode, to_wire
from kcm_lite.api.custom.tree import Schema, field_schema, inner_schema
from kcm_lite.api.errors import NotFound
from kcm_lite.api.kinds.strategy import STRATEGIES, strategy_of
from kcm_lite.api.meta import Object, OpenObject, replace
from kcm_lite.api.objects.equality import json_equal
from kcm_lite.api.objects.paths import attribute_names
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import Resource
from kcm_lite.apiserver.extensions import DEFINITIONS
from kcm_lite.apiserver.patch import merge_patch, patched
from kcm_lite.apiserver.plugins.chain import WRITE, enable
from kcm_lite.apiserver.registry import Plugin, Registry, invalid
from kcm_lite.apiserver.server import APIServer


def enforce_schemas(server: APIServer) -> None:
    """Enable the plugins when the first CRD appears, so that other clusters do not pay for them."""
    plugin = partial(Plugin, verbs=WRITE, subresources=frozenset({"", "status"}))
    plugins = (
        plugin("CRDSchema", admit=partial(_default, server)),
        plugin("CRDValidation", admit=partial(_validate, server)),
    )
    server.subscribe(DEFINITIONS.type, lambda _: enable(server.registry, *plugins))


def definition_of(kind: type[Object], resources: Iterable[Resource]) -> Resource | None:
    """Return the version of a CRD that describes a registered class, if there is one."""
    for resource in resources:
        same_kind = resource.kind == kind.KIND and resource.type is not kind
        if same_kind and kind.API_VERSION in resource._versions:
            return resource._versions[kind.API_VERSION]
    return None


def crd_of(server: APIServer, obj: Object) -> Resource | None:
    """Return the `definition_of` an object's class, unless the class has no typed fields."""
    return None if isinstance(obj, OpenObject) else definition_of(type(obj), server.kinds.own)


def as_written(obj: Object, manifest: Mapping[str, Any]) -> Object:
    """Return an object that encodes as its manifest, even where that has the class's defaults.

    The manifest's fields override later changes until the object is decoded again, as
    validation does.
    """
    fields = {key: value for key, value in manifest.items() if key != "metadata"}
    return replace(obj, unknown_fields=json.dumps(to_wire(fields)))


def as_document(kind: type[Object], crd: Resource, custom: Object) -> Object:
    """Prune and default an object of a CRD's own type, and return it `as_written` in a class."""
    document = encode(strategy_of(crd).default(custom)) | {"apiVersion": kind.API_VERSION}
    return as_written(kind(metadata=custom.metadata), document)


def _default(
    server: APIServer, reg: Registry, request: Request, obj: Object, old: Object | None
) -> Object:
    if (crd := crd_of(server, obj)) is None:
        return obj
    if request.subresource and not getattr(crd, f"has_{request.subresource}"):
        raise NotFound(f"the CRD of {obj.KIND} lacks the {request.subresource} subresource")
    if request.subresource == "scale":  # admission sees only the Scale
        return obj
    if request.patch_type == "apply":
        sent = convert(_applied(obj, old, request._manifest, crd.schema), crd.type)
    elif old and request.patch_type:  # decoding into the class has dropped unknown fields
        stored = convert(_stored_form(old, crd.schema), crd.type)
        sent = patched(stored, request.patch_type, request.body)
    else:
        sent = convert(encode(obj), crd.type)
    return as_document(type(obj), crd, replace(sent, metadata=obj.metadata))


def _applied(obj: Object, old: Object | None, manifest: Mapping[str, Any], schema: Schema) -> Any:
    """Encode the result of an apply, with the zero values of the manifest and the stored object."""
    document = encode(obj)
    if old is not None:
        document = merge_patch(_stored_form(old, schema), _difference(encode(old), document))
    return merge_patch(document, {**manifest, "metadata": None})


def _difference(old: Mapping[str, Any], new: Mapping[str, Any]) -> dict[str, Any]:
    """Return the merge patch that turns one document into another."""
    patch: dict[str, Any] = dict.fromkeys(key for key in old if key not in new)
    for key, value in new.items():
        if isinstance(value, Mapping) and isinstance(old.get(key), Mapping):
            patch[key] = _difference(old[key], value)
        elif not json_equal(value, old.get(key)):
            patch[key] = value
    return patch


def _validate(
    server: APIServer, reg: Registry, request: Request, obj: Object, old: Object | None
) -> Object:
    if (crd := crd_of(server, obj)) is None:
        return obj
    stored = old and convert(_stored_form(old, crd.schema), crd.type)
    document = _stored_form(obj, crd.schema) if request.subresource == "scale" else encode(obj)
    sent = convert(document, crd.type)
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
