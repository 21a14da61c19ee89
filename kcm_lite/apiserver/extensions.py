"""Serve CustomResourceDefinitions (CRDs). Each CRD registers a kind on its own server only.

See: k8s.io/apiextensions-apiserver ``pkg/controller`` (status, establish, finalizer).
"""

from collections.abc import Callable, Mapping
from typing import Any

from kcm_lite.api.codec.serial import format_time
from kcm_lite.api.custom.definition import approval, resource_of_definition
from kcm_lite.api.custom.versions import as_stored
from kcm_lite.api.golang import aggregate, quote
from kcm_lite.api.kinds.lookup import untyped
from kcm_lite.api.kinds.strategy import STRATEGIES, strategy_of
from kcm_lite.api.meta import Object, OpenObject, replace
from kcm_lite.api.objects.equality import json_equal
from kcm_lite.api.objects.frozen import frozen
from kcm_lite.api.request import Request, WatchEvent
from kcm_lite.api.scheme import BY_TYPE, Resource
from kcm_lite.apiserver.plugins.chain import CREATE, enable, forbidden
from kcm_lite.apiserver.registry import Plugin, Registry
from kcm_lite.apiserver.requests.quiet import quiet
from kcm_lite.apiserver.requests.strategies import CRD_FINALIZER
from kcm_lite.apiserver.server import APIServer

AGENT = "kube-apiserver"
FINALIZER = CRD_FINALIZER

DEFINITIONS = BY_TYPE[untyped("apiextensions.k8s.io/v1", "CustomResourceDefinition")]

type _Condition = tuple[str, bool, str, str]  # type, status, reason and message
_NAME_GROUPS = (("plural", "singular", "shortNames"), ("kind", "listKind"))
"""The sets of names within which each must be unique in an API group."""


class Extensions:
    """The custom resources registered with one API server.

    Attributes:
        by_name: The resource and spec of each CRD, keyed by CRD name.
    """

    def __init__(self, server: APIServer) -> None:
        self.server = server
        self.by_name: dict[str, tuple[Resource, Any]] = {}
        self._terminating: dict[str, Callable[[], None]] = {}  # cancels the watch of each
        self._as_written: dict[str, dict[str, Object]] = {}  # by CRD name and key
        server.subscribe(DEFINITIONS.type, self._on_definition)

    def _definitions(self) -> Mapping[str, Any]:
        return self.server.store.tables[DEFINITIONS.type].objects

    def _on_definition(self, event: WatchEvent) -> None:
        name, call_soon = event.object.metadata.name, self.server.registry.clock.call_soon
        if event.type == "DELETED":
            self._stop_serving(name)
            for other in self._definitions().values():  # it may have been waiting for a name
                if not self._conflict(other) and self._served_spec(other) != other.extra["spec"]:
                    self._serve(other)
                    call_soon(self._establish, other.metadata.name)
        elif event.object.metadata.deletion_timestamp is not None:
            call_soon(self._clean_up, name)
        else:
            assert isinstance(event.object, OpenObject)
            self._serve(event.object)
            call_soon(self._establish, name)

    # ---- serving

    def _served_spec(self, definition: OpenObject) -> Any:
        return self.by_name.get(definition.metadata.name, (None, None))[1]

    def _conflict(self, definition: OpenObject) -> tuple[str, str] | None:
        """Return the reason and message if another CRD of the group uses one of the names."""
        spec, found = definition.extra["spec"], None
        others = [
            served["names"]
            for name, (_, served) in self.by_name.items()
            if served["group"] == spec["group"] and name != definition.metadata.name
        ]
        for keys in _NAME_GROUPS:
            taken = {name for names in others for key in keys for name in _names(names, key)}
            for key in keys:
                if used := [name for name in _names(spec["names"], key) if name in taken]:
                    message = aggregate(f"{quote(name)} is already in use" for name in used)
                    found = f"{key[0].upper()}{key[1:]}Conflict", message
        return found

    def _serve(self, definition: OpenObject) -> None:
        """Add a CRD's kind to the server, or update it."""
        name, spec = definition.metadata.name, definition.extra["spec"]
        old, before = self.by_name.get(name, (None, None))
        if spec != before and self._conflict(definition) is not None:
            spec = before and {**spec, "names": before["names"]}
        if json_equal(spec, before):
            return
        resource = resource_of_definition(spec)
        if old is not None:  # existing objects keep their Python class
            del BY_TYPE[resource.type]
            resource = replace(resource, type=old.type)
            self.server.kinds.remove(old)
            BY_TYPE[resource.type] = self.server.store.tables[resource.type].resource = resource
            STRATEGIES[resource.type] = strategy_of(resource)
            self._reread(name, resource)
        self.server.kinds.add(resource)
        self.by_name[name] = resource, spec

    def _reread(self, name: str, resource: Resource) -> None:
        """Prune and default the stored objects with a new schema.

        A real server does that on every read, so there is no write and no watch event, and a later
        schema again starts from the object as it was written.
        """
        objects = self.server.store.tables[resource.type].objects
        before, self._as_written[name] = self._as_written.get(name, {}), {}
        for key, current in objects.items():
            written = before.get(key, current)
            if written.metadata.resource_version != current.metadata.resource_version:
                written = current
            read = as_stored(resource, written)
            objects[key] = written if read is written else frozen(read)
            if read is not written:
                self._as_written[name][key] = written

    def _stop_serving(self, name: str) -> None:
        self._as_written.pop(name, None)
        if (stop := self._terminating.pop(name, None)) is not None:
            stop()
        if (served := self.by_name.pop(name, None)) is not None:
            self.server.kinds.remove(served[0])

    # ---- status

    def _establish(self, name: str) -> None:
        """Report whether a CRD's names are accepted and its kind is served."""
        if (obj := self._definitions().get(name)) is None:
            return
        conflict, served = self._conflict(obj), self._served_spec(obj)
        conditions: list[_Condition] = []
        reason, message = approval(obj.extra["spec"]["group"], obj.metadata.annotations)
        if reason:
            approved = reason == "ApprovedAnnotation"
            conditions.append(("KubernetesAPIApprovalPolicyConformant", approved, reason, message))
        conditions += [
            ("NamesAccepted", not conflict, *(conflict or ("NoConflicts", "no conflicts found"))),
            ("Established", True, "InitialNamesAccepted", "the initial names have been accepted")
            if served
            else ("Established", False, "NotAccepted", "not all names are accepted"),
        ]
        self._set_status(obj, conditions, **({"acceptedNames": served["names"]} if served else {}))

    def _set_status(self, obj: OpenObject, conditions: list[_Condition], **fields: Any) -> Any:
        """Set some of a CRD's conditions and status fields, and return the stored CRD."""
        now = format_time(self.server.registry.clock.timestamp())
        merged = list((obj.status or {}).get("conditions") or ())
        for kind, holds, reason, message in conditions:
            i = next((i for i, c in enumerate(merged) if c.get("type") == kind), len(merged))
            unchanged = i < len(merged) and merged[i].get("status") == str(holds)
            since = merged[i].get("lastTransitionTime") if unchanged else None
            head = {"type": kind, "status": str(holds), "lastTransitionTime": since or now}
            merged[i : i + 1] = [{**head, "reason": reason, "message": message}]
        status = {**(obj.status or {}), "conditions": merged, **fields}
        if status == obj.status:
            return obj
        with quiet(self.server):
            obj = replace(obj, status=status)
            return self.server.update(obj, subresource="status", agent=AGENT)

    # ---- deletion

    def _clean_up(self, name: str) -> None:
        """Delete a terminating CRD's custom resources, and then remove its finalizer."""
        obj = self._definitions().get(name)
        if not (obj and obj.metadata.deletion_timestamp and FINALIZER in obj.metadata.finalizers):
            return
        if name in self.by_name:
            kind = self.by_name[name][0].type
            if name not in self._terminating:
                self._delete_all(name, kind)
            if self.server.store.tables[kind].objects:
                message = "CustomResource deletion is in progress"
                in_progress = ("Terminating", True, "InstanceDeletionInProgress", message)
                self._set_status(obj, [in_progress])
                return
        done = ("Terminating", False, "InstanceDeletionCompleted", "removed all instances")
        obj = self._set_status(obj, [done])
        remaining = tuple(f for f in obj.metadata.finalizers if f != FINALIZER)
        metadata = replace(obj.metadata, finalizers=remaining)
        self.server.update(replace(obj, metadata=metadata), agent=AGENT)

    def _delete_all(self, name: str, kind: type[Object]) -> None:
        """Delete the objects of a kind, reject new ones, and watch for the last one to go."""
        reg, table = self.server.registry, self.server.store.tables[kind]

        def on_event(event: WatchEvent) -> None:
            if not table.objects:
                reg.clock.call_soon(self._clean_up, name)

        self._terminating[name] = self.server.subscribe(kind, on_event)
        enable(reg, Plugin("CRDTerminating", CREATE, admit=self._reject_if_terminating))
        for meta in [obj.metadata for obj in table.objects.values()]:
            self.server.delete(kind, meta.namespace, meta.name, agent=AGENT)

    def _reject_if_terminating(
        self, reg: Registry, request: Request, obj: Object, old: Object | None
    ) -> Object:
        if BY_TYPE[request.type].group_resource in self._terminating:
            why = "create not allowed while custom resource definition is terminating"
            raise forbidden(obj, why)
        return obj


def _names(names: Mapping[str, Any], key: str) -> list[str]:
    return list(names.get(key) or ()) if key == "shortNames" else [names[key]]
