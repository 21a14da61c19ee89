"""The defaulting and validation hooks for one version of a custom resource.

See: k8s.io/apiextensions-apiserver ``pkg/registry/customresource``.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING, Any

from kcm_lite.api.codec.serial import to_wire
from kcm_lite.api.custom.extensions import validate_embedded, validate_lists
from kcm_lite.api.custom.schemas import defaulted, pruned
from kcm_lite.api.custom.tree import EMBEDDED, NO_PATH, Previous, Schema, has_rules, properties
from kcm_lite.api.custom.values import validate_value
from kcm_lite.api.custom.versions import content, with_content
from kcm_lite.api.errors import Cause
from kcm_lite.api.meta import OpenObject, replace
from kcm_lite.api.objects.paths import follow
from kcm_lite.api.scheme import Rules, Scaling
from kcm_lite.api.validation.content import is_dns1123_subdomain
from kcm_lite.api.validation.field import Causes, invalid
from kcm_lite.api.validation.meta import validate_generic_meta

if TYPE_CHECKING:
    from kcm_lite.api.custom.cel.rules import Validator

_MAX_REPLICAS = 2**31 - 1

_BLOCK_RULES = frozenset(
    f"FieldValue{name}"
    for name in ("NotSupported", "Required", "TooLong", "TooMany", "TypeInvalid")
)
"""The errors that stop CEL rules from running, because rules rely on types and size limits."""


@dataclass(frozen=True)
class VersionRules:
    """The hooks for the objects that are written in one API version."""

    api_version: str
    schema: Schema
    namespaced: bool
    scaling: Scaling | None

    def rules(self, *, unconditional_update: bool) -> Rules[OpenObject]:
        """Return the hooks in the form that the API server takes."""
        return Rules(
            default=self._default,
            prepare_for_status_update=self._prepare_for_status_update,
            validate=self._validate,
            validate_update=self._validate_update,
            validate_status_update=self._validate_status_update,
            unconditional_update=unconditional_update,
        )

    def _default(self, obj: OpenObject) -> OpenObject:
        return with_content(obj, defaulted(pruned(content(obj), self.schema), self.schema))

    def _prepare_for_status_update(self, new: OpenObject, old: OpenObject) -> OpenObject:
        """Take only the status from the request. Unlike built-in kinds, even labels are ignored."""
        meta = replace(old.metadata, managed_fields=new.metadata.managed_fields)
        return self._default(replace(old, metadata=meta, status=new.status))

    def _wire(self, obj: OpenObject) -> dict[str, Any]:
        head = {"apiVersion": self.api_version, "kind": obj.KIND, "metadata": to_wire(obj.metadata)}
        return {**content(obj), **head}

    def _validate(self, obj: OpenObject) -> Causes:
        causes = validate_generic_meta(obj.metadata, self.namespaced, is_dns1123_subdomain)
        wire = self._wire(obj)
        causes += [*validate_value(wire, self.schema), *validate_embedded(wire, self.schema)]
        return self._finish(causes, wire, None)

    def _validate_update(self, new: OpenObject, old: OpenObject) -> Causes:
        wire, previous = self._wire(new), Previous(self._wire(old), self.schema)
        causes = validate_value(wire, self.schema, old=previous)
        return self._finish([*causes, *validate_embedded(wire, self.schema)], wire, previous)

    def _validate_status_update(self, new: OpenObject, old: OpenObject) -> Causes:
        wire, previous = self._wire(new), Previous(self._wire(old), self.schema)
        causes: Causes = []
        if new.status is not None and (schema := properties(self.schema).get("status")):
            before = previous.child("status", new.status)
            causes = validate_value(new.status, schema, old=before, under="status")
        # Upstream does not validate embedded resources here, but their metadata must decode.
        causes += [c for c in validate_embedded(wire, self.schema) if c.field.endswith(".metadata")]
        return self._finish(causes, wire, previous)

    def _finish(self, causes: Causes, wire: Mapping[str, Any], old: Previous | None) -> Causes:
        """Add the errors that OpenAPI keywords cannot express."""
        causes += self._validate_replicas(wire)
        duplicates = list(validate_lists(wire, self.schema))
        if duplicates and (old is None or not any(validate_lists(old.value, self.schema))):
            causes += duplicates
        if self._cel is None:
            return causes
        if any(cause.reason in _BLOCK_RULES for cause in causes):
            detail = (
                "some validation rules were not checked because the object was invalid;"
                " correct the existing errors to complete validation"
            )
            return [*causes, invalid(NO_PATH, None, detail)]
        return [*causes, *self._cel.validate(wire, old)]

    @cached_property
    def _cel(self) -> Validator | None:
        if not has_rules(self.schema):
            return None
        from kcm_lite.api.custom.cel.rules import Validator  # few clusters need these modules

        return Validator({**self.schema, EMBEDDED: True})

    def _validate_replicas(self, wire: Mapping[str, Any]) -> Iterator[Cause]:
        for path in (self.scaling.wanted, self.scaling.actual) if self.scaling else ():
            if (value := follow(wire, path.split("."))) is None:
                continue
            if type(value) not in (int, float) or value % 1 or value < 0:
                yield invalid(f".{path}", value, "should be a non-negative integer")
            elif value > _MAX_REPLICAS:
                yield invalid(f".{path}", value, f"should be less than or equal to {_MAX_REPLICAS}")
