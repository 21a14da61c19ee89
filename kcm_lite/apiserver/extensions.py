"""Serve CustomResourceDefinitions (CRDs). Each CRD registers a kind on its own server only.

See: k8s.io/apiextensions-apiserver ``pkg/controller`` (status, establish, finalizer).
"""

from __future__ import annotations

from typing import Any

from kcm_lite.api._kinds import plain
from kcm_lite.api.customresources import resource_of_definition
from kcm_lite.api.meta import Object, OpenObject, replace
from kcm_lite.api.request import Request, WatchEvent
from kcm_lite.api.scheme import BY_TYPE, Resource
from kcm_lite.api.serial import format_time
from kcm_lite.api.strategy import STRATEGIES, strategy_of
from kcm_lite.apiserver.quiet import quiet
from kcm_lite.apiserver.registry import record
from kcm_lite.apiserver.server import APIServer
from kcm_lite.apiserver.store import commit

AGENT = "kube-apiserver"
FINALIZER = "customresourcecleanup.apiextensions.k8s.io"

_DEFINITIONS = plain("apiextensions.k8s.io/v1", "CustomResourceDefinition")
assert _DEFINITIONS is not None
DEFINITIONS: Resource = _DEFINITIONS


def _conditions(definition: OpenObject) -> Any:
    return (definition.status or {}).get("conditions") or ()


class Extensions:
    """The custom resources registered with one API server.

    Attributes:
        by_name: The resource and spec of each CRD, keyed by CRD name.
    """

    def __init__(self, server: APIServer) -> None:
        self.server = server
        self.by_name: dict[str, tuple[Resource, Any]] = {}
        server.subscribe(DEFINITIONS.type, self._seen)

    def _seen(self, event: WatchEvent) -> None:
        obj = event.object
        assert isinstance(obj, OpenObject)
        name, spec = obj.metadata.name, obj.extra["spec"]
        before = self.by_name.get(name)
        if event.type == "DELETED":
            if before is not None:
                self.server.kinds.remove(before[0])
                del self.by_name[name]
            return
        if obj.metadata.deletion_timestamp is not None:
            self.server.registry.clock.call_soon(self._clean_up, name)
            return
        if before is None or before[1] != spec:
            made = resource_of_definition(spec)
            if before is not None:  # existing objects keep their Python class
                made = replace(made, type=before[0].type)
                self._change(before[0], made)
            self.server.kinds.add(made)
            self.by_name[name] = made, spec
        if not any(c.get("type") == "Established" for c in _conditions(obj)):
            self.server.registry.clock.call_soon(self._establish, name)

    def _change(self, old: Resource, new: Resource) -> None:
        """Update a registered kind after its CRD changes."""
        self.server.kinds.remove(old)
        BY_TYPE[new.type] = new
        self.server.store.tables[new.type].resource = new
        STRATEGIES[new.type] = strategy_of(new)

    def delete(self, request: Request) -> Object:
        """Mark a CRD for deletion.

        Its custom resources are then deleted asynchronously, followed by the CRD itself.
        """
        return self.server.delete(
            DEFINITIONS.type,
            "",
            request.name,
            request.options,
            agent=request.agent,
            dry_run=request.dry_run,
        )

    def _clean_up(self, name: str) -> None:
        """Delete a terminating CRD's custom resources, then the CRD itself."""
        table = self.server.store.tables[DEFINITIONS.type]
        if (obj := table.objects.get(name)) is None:
            return
        if name in self.by_name:
            self._empty(self.by_name[name][0])
        meta = obj.metadata
        left = tuple(f for f in meta.finalizers if f != FINALIZER)
        self.server.update(replace(obj, metadata=replace(meta, finalizers=left)), agent=AGENT)

    def _empty(self, resource: Resource) -> None:
        """Delete all objects of a kind, ignoring their finalizers."""
        reg, table = self.server.registry, self.server.store.tables[resource.type]
        # Bypass update, which would reject an object that no longer matches its schema.
        for key, obj in list(table.objects.items()):
            meta = obj.metadata
            request = Request(verb="delete", type=type(obj), namespace=meta.namespace, agent=AGENT)
            commit(reg.store, table, key, obj, None)
            record(reg, request, meta.name, obj, None)

    def _condition(self, kind: str, reason: str, message: str) -> dict[str, str]:
        now = format_time(self.server.registry.clock.timestamp())
        head = {"type": kind, "status": "True", "lastTransitionTime": now}
        return {**head, "reason": reason, "message": message}

    def _establish(self, name: str) -> None:
        """Set the CRD's NamesAccepted and Established conditions."""
        table = self.server.store.tables[DEFINITIONS.type]
        obj = table.objects.get(name)
        if obj is None or FINALIZER in obj.metadata.finalizers:
            return
        assert isinstance(obj, OpenObject)
        conditions = [
            self._condition("NamesAccepted", "NoConflicts", "no conflicts found"),
            self._condition(
                "Established", "InitialNamesAccepted", "the initial names have been accepted"
            ),
        ]
        accepted = obj.extra["spec"]["names"]
        status = {**(obj.status or {}), "conditions": conditions, "acceptedNames": accepted}
        meta = replace(obj.metadata, finalizers=(*obj.metadata.finalizers, FINALIZER))
        with quiet(self.server):
            obj = self.server.update(replace(obj, metadata=meta), agent=AGENT)
            self.server.update(replace(obj, status=status), subresource="status", agent=AGENT)
