"""Scenario files: a cluster's start, timed actions, and what is expected of the run.

A scenario is one YAML document::

    id: rs-scale                     # names it, and the namespace that it runs in
    title: 2 to 5                    # for people
    controller: replicaset           # what it is about
    nodes: 3                         # Ready nodes before t=0
    node: {allocatable: {cpu: 4}}    # what each has, ``labels`` and ``taints``, too
    kubelet: {readyAfter: 1.0}       # what pods do: kcm_lite.sim.nodes.profile
    objects: [...]                   # manifests, applied in order at t=0
    actions:                         # kcm_lite.sim.scenario.actions
    - {at: 5, do: scale, kind: ReplicaSet, name: web, replicas: 5}
    load:                            # what the pods have to do: kcm_lite.sim.nodes.load
    - {target: deployment/web, metric: cpu, total: {0: 500m, 5m: 4}}
    faults:                          # kcm_lite.sim.faults.types
    - {fault: crashManager, afterWrite: 3, restartAfter: 1}
    until: 30                        # seconds, or 5m
    expect:                          # kcm_lite.sim.scenario.expect
    - {within: 20, pods: {ready: true}, count: 5}

Optional beside these: ``start`` (the time at t=0, such as ``2026-03-29T00:30:00Z``),
``startAtSecond`` (it is at this second of a minute), ``seed``,
``managerFlags`` (a list such as ``--kube-api-qps=20``), ``batch`` (``qps`` means client limits of
20/30, all others 1000/1000), ``heartbeat`` (seconds between two signs of life of a node: 10),
``release`` (such as ``"1.28"``: the controllers and the API behave as in that release,
the API from 1.25 on), and, for
people, ``reference`` (where it was reported) and ``lesson`` (what it teaches). In objects, actions
and expectations ``$NS`` is the scenario's namespace and ``$NODE1`` the name of node 1. In an owner
reference ``uid: $UID`` is the uid of the object named there, ``$UID/other`` of the one in the
namespace ``other``.

``version`` is the format's; a file without one is of version 1.
"""

from __future__ import annotations

import math
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

from kcm_lite.api.meta import Object
from kcm_lite.api.yaml import Document
from kcm_lite.controllers.registry import REGISTERED
from kcm_lite.manager.checks import CHECKS
from kcm_lite.manager.featuregates import TODAY, text_of
from kcm_lite.manager.flags import FlagError, flags_of, parse
from kcm_lite.manager.options import new_options
from kcm_lite.manager.validation import Names, find_problems
from kcm_lite.sim.faults.types import Fault, check_fault
from kcm_lite.sim.input.check import (
    BadInput,
    Problem,
    anything,
    choice,
    integer,
    list_of,
    mapping,
    number,
    record,
    show,
    string,
)
from kcm_lite.sim.input.durations import duration, moment
from kcm_lite.sim.input.manifests import Inert, read_manifest
from kcm_lite.sim.nodes.heartbeats import INTERVAL
from kcm_lite.sim.nodes.load import Load, check_load
from kcm_lite.sim.nodes.machines import node_name
from kcm_lite.sim.nodes.profile import Profile, check_profile, snake
from kcm_lite.sim.nodes.shape import PLAIN as PLAIN_NODE
from kcm_lite.sim.nodes.shape import NodeShape, check_shape
from kcm_lite.sim.scenario.expect import Expectation, check_expect
from kcm_lite.sim.scenario.steps import Step, check_action

VERSION = 1
"""The newest format of scenario files that is read; older ones are, too."""

NAME = re.compile(r"[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?")
MOST_NODES = 5000  # upstream's own limit
FAST, DEFAULT = (1000.0, 1000), (20.0, 30)  # client limits: those of most recordings, of upstream
FLAGS = ("kube-api-burst", "kube-api-qps")
"""The flags of the manager that change a run, beside those that its controllers go by. All others
are checked, and named in the run's report."""

RELEASES = tuple(text_of((1, minor)) for minor in range(20, TODAY[1] + 1))
"""The releases that a scenario can ask for; no switch of a controller is older."""


@dataclass(frozen=True)
class Scenario:
    """A scenario, checked and ready to run; see the module for its fields.

    Attributes:
        start: The date and time at t=0, UTC; None: that of all runs.
        qps: Requests a second of each controller's client.
        burst: How many of them at once.
        release: Which release the controllers follow, and from 1.25 on the API.
        reference: Where it was reported.
        lesson: What it teaches, in a paragraph.
        source: Where it was read from.
        notes: What had to be changed in the input, for the report.
        settle: End when all workloads are at rest, at ``until`` at the latest.
        node: What each node has.
        places: Name and place of each object that a file of its own holds.
        load: What the pods have to do.
        heartbeat: Seconds between two signs of life of a node.
        settings: What flags of the manager say, by name, as far as a controller goes by them.
        live: The objects come from a living cluster, see `kcm_lite.sim.scenario.restore`.
    """

    id: str
    title: str = ""
    controller: str = ""
    nodes: int = 3
    start_at_second: int = 0
    seed: int = 0
    qps: float = FAST[0]
    burst: int = FAST[1]
    release: str = RELEASES[-1]
    reference: str = ""
    lesson: str = ""
    profile: Profile = field(default_factory=Profile)
    objects: tuple[Object | Inert, ...] = ()
    actions: tuple[Step, ...] = ()
    faults: tuple[Fault, ...] = ()
    expect: tuple[Expectation, ...] = ()
    until: float = 60.0
    source: str = ""
    notes: tuple[str, ...] = ()
    settle: bool = False
    node: NodeShape = PLAIN_NODE
    places: tuple[tuple[str, str], ...] = ()
    live: bool = False
    load: tuple[Load, ...] = ()
    heartbeat: float = INTERVAL
    settings: Mapping[str, Any] = field(default_factory=dict)
    start: datetime | None = None

    @property
    def namespace(self) -> str:
        """The namespace that it runs in."""
        return self.id


def release(value: Any, path: str, problems: list[Problem]) -> str:
    """Check for a release; YAML reads one without quotes as a number, and 1.30 as 1.3."""
    if isinstance(value, int | float) and not isinstance(value, bool):
        want = f'"{RELEASES[0]}" to "{RELEASES[-1]}"'
        problems.append(Problem(path, f"got the number {value}, want {want} in quotes"))
        return RELEASES[-1]
    return str(choice(*RELEASES)(value, path, problems))


def version(value: Any, path: str, problems: list[Problem]) -> int:
    """Check for a format that can be read."""
    number: int = integer(1)(value, path, problems)
    if number > VERSION:
        text = f"got {number}, but this kcm-lite reads formats up to {VERSION}: install a newer one"
        problems.append(Problem(path, text))
    return number


FIELDS = {
    "version": version,
    "id": string,
    "title": string,
    "controller": string,
    "nodes": integer(0, MOST_NODES),
    "node": anything,
    "start": moment,
    "startAtSecond": integer(0, 59),
    "seed": integer(0),
    "managerFlags": list_of(string),
    "batch": choice("default", "burst", "qps", "nodemon", "extra"),
    "heartbeat": number,
    "release": release,
    "reference": string,
    "lesson": string,
    "kubelet": anything,
    "objects": list_of(mapping),
    "actions": list_of(mapping),
    "faults": list_of(mapping),
    "load": anything,
    "until": duration,
    "expect": anything,
}


PLAIN = (
    "title",
    "controller",
    "nodes",
    "start",
    "startAtSecond",
    "seed",
    "release",
    "reference",
    "until",
    "heartbeat",
)
"""The keys that become fields as they are."""


def is_scenario(raw: Any) -> bool:
    """Report whether a document is a scenario and not a manifest."""
    return (
        isinstance(raw, Mapping) and "kind" not in raw and bool({"objects", "until"} & raw.keys())
    )


def parse_scenario(document: Document, *, release: str | None = None) -> Scenario:
    """Read a scenario.

    Args:
        document: The file.
        release: Whose API reads the manifests in it; by default what the scenario says.

    Raises:
        BadInput: Something is wrong; every problem is named with its place.
    """
    problems: list[Problem] = []
    raw = record(FIELDS, required=("id", "until"))(document.raw, "", problems)
    name = raw.get("id", "")
    if "id" in raw and isinstance(name, str) and not NAME.fullmatch(name):
        text = f"got {show(name)}, want at most 63 of a-z, 0-9 and -: it names a namespace"
        problems.append(Problem("id", text))
    written = ("objects", "actions", "expect")
    raw = {k: _substituted(v, name) if k in written else v for k, v in raw.items()}
    qps, burst, settings, notes = _flags(raw, problems)
    profile = check_profile(raw.get("kubelet"), "kubelet", problems)
    node = check_shape(raw.get("node"), "node", problems)
    now = release or raw.get("release", RELEASES[-1])
    objects = [_manifest(o, f"objects[{i}]", problems, name, now) for i, o in _list(raw, "objects")]
    steps = [
        check_action(a, f"actions[{i}]", problems, namespace=name, release=now)
        for i, a in _list(raw, "actions")
    ]
    faults = [check_fault(f, f"faults[{i}]", problems) for i, f in _list(raw, "faults")]
    load = check_load(raw.get("load"), "load", problems)
    expect = check_expect(raw.get("expect") or [], "expect", problems, namespace=name)
    if problems:
        raise BadInput(problems, document)
    if late := expected_too_late(expect, raw["until"]):
        raise BadInput(late, document)
    return Scenario(
        id=name,
        qps=qps,
        burst=burst,
        lesson=raw.get("lesson", "").strip(),
        profile=profile,
        objects=tuple(o for o in objects if o is not None),
        actions=tuple(sorted((s for s in steps if s), key=lambda s: s.at)),
        faults=tuple(f for f in faults if f is not None),
        expect=expect,
        source=document.source,
        settings=settings,
        notes=notes,
        node=node,
        load=load,
        **snake({key: raw[key] for key in PLAIN if key in raw}),
    )


def expected_too_late(expect: Iterable[Expectation], until: float) -> list[Problem]:
    """Return which expectations are about a time that the run does not reach."""
    text = f"is after the end of the run (until {until:g})"
    return [Problem(f"{e.where}.{e.mode}", text) for e in expect if until < e.start < math.inf]


def _list(raw: Mapping[str, Any], key: str) -> list[tuple[int, Any]]:
    return list(enumerate(raw.get(key) or ()))


def _manifest(
    raw: Mapping[str, Any], path: str, problems: list[Problem], namespace: str, release: str
) -> Object | Inert | None:
    try:
        return read_manifest(raw, namespace=namespace, where=path, release=release)
    except BadInput as error:
        problems.extend(error.problems)
        return None


def _substituted(value: Any, namespace: str) -> Any:
    """Return a document with ``$NS`` and ``$NODE<n>`` replaced in every text."""
    if isinstance(value, str):
        if "$" not in value:
            return value
        value = value.replace("$NS", namespace)
        return re.sub(r"\$NODE(\d+)", lambda m: node_name(int(m[1])), value)
    if isinstance(value, Mapping):
        return {k: _substituted(v, namespace) for k, v in value.items()}
    if isinstance(value, list | tuple):
        return [_substituted(v, namespace) for v in value]
    return value


def _flags(
    raw: Mapping[str, Any], problems: list[Problem]
) -> tuple[float, int, dict[str, Any], tuple[str, ...]]:
    """Return the clients' limits, what else the flags say, and which of them change nothing."""
    qps, burst = DEFAULT if raw.get("batch") == "qps" else FAST
    written = raw.get("managerFlags")
    if not written:
        return qps, burst, {}, ()
    options = new_options()
    flags = flags_of(options)
    for i, text in enumerate(written):
        before, problem = len(problems), Problem(f"managerFlags[{i}]", f"got {show(text)}")
        try:
            if parse(flags, [text]):
                problems.append(problem._replace(message=f"{problem.message}, want --FLAG=VALUE"))
        except FlagError as error:
            hint = f" ({error.hint})" if error.hint else ""
            problems.append(problem._replace(message=f"{problem.message}: {error}{hint}"))
        ok = len(problems) == before
        if ok and options.generic.client_connection.burst < 1:
            problems.append(problem._replace(message=f"{problem.message}, want a number >= 1"))
    client = options.generic.client_connection
    if flags["kube-api-qps"].given:
        qps = max(client.qps, 0.0)  # less than zero: no limit, as zero is with us
    if flags["kube-api-burst"].given:
        burst = client.burst
    followed = {name for controller in REGISTERED.values() for name in controller.flags}
    given = {name: flag.value for name, flag in flags.items() if flag.given and name not in FLAGS}
    settings = {name: value for name, value in given.items() if name in followed}
    idle = ", ".join(f"--{name}" for name in given if name not in followed)
    notes = [f"flags that change nothing here: {idle}"] if idle else []
    values = {name: settings.get(name, f.value) for name, f in flags_of(new_options()).items()}
    for wrong in find_problems(CHECKS, values, Names((), {})):
        if wrong.flag in settings:  # no error: files of format 1 may have such values
            del settings[wrong.flag]
            notes.append(f"--{wrong.flag} is ignored, a manager would refuse it: {wrong.message}")
    return qps, burst, settings, tuple(notes)
