"""Filters for the assertions that count pods, Events, writes, syncs and rejected actions."""

from collections.abc import Callable, Mapping
from typing import Any

from kcm_lite.api.core import Event
from kcm_lite.api.meta import controller_of
from kcm_lite.api.objects.conditions import is_ready
from kcm_lite.api.scheme import BY_TYPE
from kcm_lite.controllers.registry import agent_of
from kcm_lite.controllers.setup.builtin import ALL_BUILDS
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
from kcm_lite.sim.manifests.kinds import check_kind
from kcm_lite.trace import ApiWrite

PHASES = ("Pending", "Running", "Succeeded", "Failed", "Unknown")
COLLECTOR = "garbage-collector-controller"
OTHERS = ("user", "kubelet", "scheduler", "kube-apiserver", "cluster", "resourcequota-controller")
"""The user agents of clients other than the controller manager."""
ASIDE = frozenset(BY_TYPE[kind].name for kind in UNCOUNTED)
"""Resources with routine background writes, which ``writes`` excludes by default."""
Key = tuple[str, str, str]  # kind, namespace, name
type Filter = Callable[[Any], bool]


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
    return str(choice(*agents())(value, path, problems))


def controller(value: Any, path: str, problems: list[Problem]) -> str:
    """Validate the name of a controller that reconciles one object per sync."""
    names = (name for name in ALL_BUILDS if name != COLLECTOR)
    return str(choice(*names)(value, path, problems))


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
    expected = dict(raw)
    if subject == "writes":
        expected.setdefault("resource", ("", "*"))
    if "object" in raw:
        expected["object"] = object_key(raw["object"], f"{path}.object", problems, namespace)
    if user_agent := agents().get(expected.pop("agent", "")):
        expected["agent"] = user_agent
    if "controller" in raw:
        expected["controller"] = agent_of(raw["controller"])
    tests = [(_TESTS.get((subject, key)) or _has(key), value) for key, value in expected.items()]

    def matches(item: Any) -> bool:
        for test, value in tests:  # noqa: SIM110 (a generator takes twice as long)
            if not test(item, value):
                return False
        return True

    return matches


def _has(attribute: str) -> Callable[[Any, Any], bool]:
    return lambda item, expected: getattr(item, attribute) == expected


def _involves(event: Event, key: Key) -> bool:
    ref = event.involved_object
    return key == (ref.kind, ref.namespace, ref.name)


def _writes_to(write: ApiWrite, resource: tuple[str, str]) -> bool:
    plural, subresource = resource
    matches = write.resource == plural if plural else write.resource not in ASIDE
    return matches and subresource in ("*", write.subresource)


_TESTS: Mapping[tuple[str, str], Callable[[Any, Any], bool]] = {
    ("pods", "phase"): lambda pod, phase: pod.status.phase == phase,
    ("pods", "ready"): lambda pod, ready: is_ready(pod) == ready,
    ("pods", "owner"): lambda pod, name: getattr(controller_of(pod), "name", None) == name,
    ("pods", "labels"): lambda pod, labels: labels.items() <= pod.metadata.labels.items(),
    ("pods", "node"): lambda pod, name: pod.spec.node_name == name,
    ("pods", "deleting"): lambda pod, deleting: bool(pod.metadata.deletion_timestamp) == deleting,
    ("pods", "name"): lambda pod, name: pod.metadata.name == name,
    ("event", "object"): _involves,
    ("event", "type"): lambda event, name: event.type.lower() == name.lower(),
    ("event", "message"): lambda event, part: part in event.message,
    ("writes", "resource"): _writes_to,
    ("writes", "since"): lambda write, since: write.t >= since,
    ("syncs", "since"): lambda sync, since: sync.t >= since,
    ("syncs", "name"): lambda sync, name: str(sync.key).rpartition("/")[2] == name,
    ("syncs", "failed"): lambda sync, failed: bool(sync.error) == failed,
    ("refused", "message"): lambda refusal, part: part in refusal.message,
}
"""How each subject is tested for a key of its filter. Any other key names an attribute."""
