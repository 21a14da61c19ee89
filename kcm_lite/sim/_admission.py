"""Adapt admission to a simulation, whose input is incomplete and whose controllers are optional."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress

from kcm_lite.api.core import Node
from kcm_lite.api.errors import AlreadyExists
from kcm_lite.api.meta import Object
from kcm_lite.api.request import Request
from kcm_lite.api.scheduling._priority import PRIORITY_CLASS, SYSTEM_CLASSES
from kcm_lite.api.serial import convert
from kcm_lite.apiserver.admission import _PRIORITY_CLASS, CREATE, _taint_not_ready
from kcm_lite.apiserver.quiet import _separate_uids
from kcm_lite.apiserver.registry import Plugin, Registry
from kcm_lite.apiserver.server import APIServer
from kcm_lite.sim.input.manifests import Inert


def assume_priority_classes(reg: Registry) -> None:
    """Let pods name a PriorityClass that the input never defines."""
    reg._expected_classes = set()


def require_priority_classes(server: APIServer) -> None:
    """Reject pods with an unknown PriorityClass from now on, and store the built-in classes."""
    server.registry._expected_classes = None
    api_version, kind = PRIORITY_CLASS
    for name, value in SYSTEM_CLASSES.items():
        raw = {"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, "value": value}
        with _separate_uids(server), suppress(AlreadyExists):
            server.create(convert(raw, _PRIORITY_CLASS), agent="kube-apiserver")


def expect_priority_classes(reg: Registry, objects: Iterable[object]) -> None:
    """Stop assuming that the PriorityClasses in ``objects`` exist, because they will be created."""
    if reg._expected_classes is None:
        return
    for obj in objects:
        if isinstance(obj, Inert) and (obj.api_version, obj.kind) == PRIORITY_CLASS:
            reg._expected_classes.add(obj.name)


def taint_joining_nodes(reg: Registry) -> None:
    """Give the not-ready taint to nodes that join later. Nodes at t=0 have already joined."""

    def admit(reg: Registry, request: Request, obj: Object, old: Object | None) -> Object:
        return _taint_not_ready(reg, request, obj, old) if reg.clock.time() > 0 else obj

    reg.plugins += (Plugin("TaintNodesByCondition", CREATE, frozenset({Node}), admit=admit),)
    reg.chains.clear()
