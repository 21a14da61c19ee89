"""Adapt admission to a simulation, whose input is incomplete and whose controllers are optional."""

import dataclasses
from collections.abc import Iterable
from contextlib import suppress

from kcm_lite.api.codec.serial import convert
from kcm_lite.api.core import Namespace, Node, Pod, Taint
from kcm_lite.api.errors import AlreadyExists
from kcm_lite.api.meta import Object, controller_of, replace
from kcm_lite.api.request import Request
from kcm_lite.api.scheduling.priority import DEFAULT_POLICY, PRIORITY_CLASS, SYSTEM_CLASSES
from kcm_lite.apiserver.admission import NOT_READY
from kcm_lite.apiserver.plugins.chain import CREATE, PODS, WRITE, enable
from kcm_lite.apiserver.plugins.podsecurity import POD_SECURITY
from kcm_lite.apiserver.plugins.priority import (
    PRIORITY_CLASS_TYPE,
    SINGLE_DEFAULT,
    priority,
    priority_classes,
    with_priority,
)
from kcm_lite.apiserver.registry import Plugin, Registry
from kcm_lite.apiserver.requests.quiet import separate_uids
from kcm_lite.apiserver.server import APIServer
from kcm_lite.sim.manifests.reading import Inert


class AssumedPriorityClasses:
    """Lets pods name a PriorityClass that the input never defines."""

    def __init__(self, server: APIServer) -> None:
        self._server = server
        self._lenient = True
        self._defined = set(SYSTEM_CLASSES)  # a pod is rejected while one of these is missing
        enable(
            server.registry,
            Plugin("Priority", WRITE, PODS, admit=self._admit),
            SINGLE_DEFAULT,
            dataclasses.replace(SINGLE_DEFAULT, check=self._record_class),
        )

    def expect(self, objects: Iterable[object]) -> None:
        """Stop assuming that the classes in ``objects`` exist, because they will be created."""
        for obj in objects:
            if isinstance(obj, Inert) and (obj.api_version, obj.kind) == PRIORITY_CLASS:
                self._defined.add(obj.name)

    def require(self) -> None:
        """Reject pods with an unknown class from now on, and store the built-in classes."""
        self._lenient = False
        api_version, kind = PRIORITY_CLASS
        for name, value in SYSTEM_CLASSES.items():
            raw = {"apiVersion": api_version, "kind": kind, "metadata": {"name": name}}
            built_in = convert(raw | {"value": value}, PRIORITY_CLASS_TYPE)
            with separate_uids(self._server), suppress(AlreadyExists):
                self._server.create(built_in, agent="kube-apiserver")

    def _record_class(
        self, reg: Registry, request: Request, obj: Object, old: Object | None
    ) -> None:
        if not request.dry_run:
            self._defined.add(obj.metadata.name)

    def _admit(self, reg: Registry, request: Request, obj: Object, old: Object | None) -> Object:
        assert isinstance(obj, Pod)
        if self._lenient and old is None:
            if obj.spec.priority is not None:
                return obj  # a pod that was exported from a cluster has been admitted before
            name = obj.spec.extra.get("priorityClassName")
            if name and name not in self._defined and name not in priority_classes(reg):
                policy = obj.spec.preemption_policy or DEFAULT_POLICY
                return replace(obj, spec=with_priority(obj.spec, name, 0, policy))
        return priority(reg, request, obj, old)


def enforce_pod_security(reg: Registry) -> None:
    """Enable Pod Security admission, except for the exported pods that exist at t=0.

    Those may have been admitted before their namespace got its level.
    """

    def check(reg: Registry, request: Request, obj: Object, old: Object | None) -> None:
        assert POD_SECURITY.check is not None
        sent = request.body  # in the admitted pod, the priority is always set
        if reg.clock.time() > 0 or not (isinstance(sent, Pod) and _is_exported(sent)):
            POD_SECURITY.check(reg, request, obj, old)

    enable(reg, dataclasses.replace(POD_SECURITY, types=PODS | {Namespace}, check=check))


def _is_exported(pod: Pod) -> bool:
    return pod.spec.priority is not None or bool(pod.spec.node_name and controller_of(pod))


def taint_joining_nodes(reg: Registry) -> None:
    """Give the not-ready taint to nodes that join later. Nodes at t=0 have already joined."""

    def admit(reg: Registry, request: Request, obj: Object, old: Object | None) -> Object:
        assert isinstance(obj, Node)
        taint, taints = Taint(key=NOT_READY.key, effect="NoSchedule"), obj.spec.taints
        if reg.clock.time() <= 0 or any(
            (t.key, t.effect) == (taint.key, taint.effect) for t in taints
        ):
            return obj
        return replace(obj, spec=replace(obj.spec, taints=(*taints, taint)))

    enable(reg, Plugin("TaintNodesByCondition", CREATE, frozenset({Node}), admit=admit))
