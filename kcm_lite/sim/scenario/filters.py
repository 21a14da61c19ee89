"""Filters for the assertions that count pods, Events, writes, syncs and rejected actions."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from kcm_lite.api._objects.conditions import is_ready
from kcm_lite.api.meta import controller_of
from kcm_lite.api.scheme import BY_TYPE
from kcm_lite.controllers._setup.builtin import ALL_BUILDS
from kcm_lite.controllers.registry import agent_of
from kcm_lite.sim._manifests.kinds import check_kind
from kcm_lite.sim.faults.wire import UNCOUNTED
from kcm_lite.sim.input.check import (
    Check,
    Problem,
    boolean,
    choice,
    integer,
    record,
    show,
    string,
    strings,
)
from kcm_lite.sim.input.durations import duration
from kcm_lite.trace import ApiWrite, Refusal, SyncEnd

PHASES = ("Pending", "Running", "Succeeded", "Failed", "Unknown")
COLLECTOR = "garbage-collector-controller"
OTHERS = ("user", "kubelet", "scheduler", "kube-apiserver", "cluster", "resourcequota-controller")
"""The user agents of clients other than the controller manager."""
ASIDE = frozenset(BY_TYPE[kind].name for kind in UNCOUNTED)
"""Resources with routine background writes, which ``writes`` excludes by default."""
Key = tuple[str, str, str]  # kind, namespace, name
Filter = Callable[[Any], bool]


def controller_agents() -> dict[str, str]:
    """Return each controller's user agent, keyed by its name in ``--controllers``."""
    return {name: agent_of(name) for name in ALL_BUILDS}


def agents() -> dict[str, str]:
    """Return the user agents of all clients, by name."""
    return {**controller_agents(), **{name: name for name in OTHERS}}


def object_key(text: str, path: str, problems: list[Problem], namespace: str) -> Key:
    """Return the key of ``Kind/name`` or ``Kind/namespace/name``."""
    word, *rest = text.split("/")
    if len(rest) not in (1, 2) or not all(rest):
        problems.append(Problem(path, f"got {show(text)}, want Kind/name"))
        return "", "", ""
    found = check_kind(word, path, problems)
    if found is None:
        return "", "", ""
    where = "" if not found.namespaced else rest[0] if len(rest) == 2 else namespace
    return found.kind, where, rest[-1]


def resource(value: Any, path: str, problems: list[Problem]) -> tuple[str, str]:
    """Parse a resource, such as ``pods``, ``pods/status`` or ``pods/*`` (all subresources)."""
    name, _, sub = string(value, path, problems).partition("/")
    found = check_kind(name, path, problems) if name else None
    return ("", "") if found is None else (found.name, sub)


def agent(value: Any, path: str, problems: list[Problem]) -> str:
    """Validate the name of a controller or another client."""
    found: str = choice(*agents())(value, path, problems)
    return found


def controller(value: Any, path: str, problems: list[Problem]) -> str:
    """Validate the name of a controller that reconciles one object per sync."""
    names = (name for name in ALL_BUILDS if name != COLLECTOR)
    found: str = choice(*names)(value, path, problems)
    return found


def _node_name(value: Any, path: str, problems: list[Problem]) -> str:
    """Validate a node name. Unlike an action, a filter does not accept a node number."""
    if not isinstance(value, str) or not value:
        problems.append(Problem(path, f"got {show(value)}, want a node name such as node-1"))
        return ""
    return value


FIELDS: Mapping[str, Check] = {
    "pods": record(
        {
            "phase": choice(*PHASES),
            "ready": boolean,
            "owner": string,
            "labels": strings,
            "node": _node_name,
            "deleting": boolean,
            "name": string,
        }
    ),
    "event": record({"reason": string, "type": string, "object": string, "message": string}),
    "writes": record(
        {
            "resource": resource,
            "verb": choice("create", "update", "patch", "delete"),
            "agent": agent,
            "name": string,
            "code": integer(100, 599),
            "since": duration,
        }
    ),
    "syncs": record(
        {
            "controller": controller,
            "name": string,
            "failed": boolean,
            "since": duration,
        },
        required=("controller",),
    ),
    "refused": record(
        {"action": string, "reason": string, "code": integer(100, 599), "message": string}
    ),
}
"""The validator for each subject's filter."""


def filter_of(
    subject: str, raw: Mapping[str, Any], path: str, problems: list[Problem], namespace: str
) -> Filter:
    """Return a predicate that selects the pods, Events or trace records to count."""
    if subject == "event":
        return _events(raw, path, problems, namespace)
    return {"pods": _pods, "writes": _writes, "refused": _refused}.get(subject, _syncs)(raw)


def _pods(raw: Mapping[str, Any]) -> Filter:
    def counts(pod: Any) -> bool:
        meta = pod.metadata
        ref = controller_of(pod)
        found = {
            "phase": pod.status.phase,
            "ready": is_ready(pod),
            "owner": ref.name if ref else None,
            "node": pod.spec.node_name,
            "deleting": meta.deletion_timestamp is not None,
            "name": meta.name,
        }
        return all(
            v.items() <= meta.labels.items() if k == "labels" else found[k] == v
            for k, v in raw.items()
        )

    return counts


def _events(raw: Mapping[str, Any], path: str, problems: list[Problem], namespace: str) -> Filter:
    involved = None
    if "object" in raw:
        involved = object_key(raw["object"], f"{path}.object", problems, namespace)

    def counts(event: Any) -> bool:
        ref = event.involved_object
        return (
            raw.get("reason", event.reason) == event.reason
            and raw.get("type", event.type) == event.type
            and raw.get("message", "") in event.message
            and (involved is None or involved == (ref.kind, ref.namespace, ref.name))
        )

    return counts


def _writes(raw: Mapping[str, Any]) -> Filter:
    plural, sub = raw.get("resource", ("", "*"))
    agent, since = agents().get(raw.get("agent", ""), ""), raw.get("since", 0.0)

    def counts(write: ApiWrite) -> bool:
        return (
            write.t >= since
            and (write.resource == plural if plural else write.resource not in ASIDE)
            and sub in ("*", write.subresource)
            and raw.get("verb", write.verb) == write.verb
            and agent in ("", write.agent)
            and raw.get("name", write.name) == write.name
            and raw.get("code", write.code) == write.code
        )

    return counts


def _refused(raw: Mapping[str, Any]) -> Filter:
    def counts(refusal: Refusal) -> bool:
        return raw.get("message", "") in refusal.message and all(
            getattr(refusal, key) == value for key, value in raw.items() if key != "message"
        )

    return counts


def _syncs(raw: Mapping[str, Any]) -> Filter:
    agent, since = agent_of(raw["controller"]), raw.get("since", 0.0)

    def counts(sync: SyncEnd) -> bool:
        return (
            sync.t >= since
            and sync.controller == agent
            and ("name" not in raw or str(sync.key).rpartition("/")[2] == raw["name"])
            and raw.get("failed", bool(sync.error)) == bool(sync.error)
        )

    return counts
