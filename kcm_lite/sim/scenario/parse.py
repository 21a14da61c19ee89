"""Parse scenario files, which define a cluster, timed actions, faults and assertions.

A scenario is one YAML document::

    id: rs-scale                     # also the name of the namespace
    title: 2 to 5                    # shown in reports
    controller: replicaset           # informational
    nodes: 3                         # initial number of Ready nodes
    node: {allocatable: {cpu: 4}}    # their resources, labels and taints
    kubelet: {readyAfter: 1.0}       # pod behavior: kcm_lite.sim.nodes.profile
    objects: [...]                   # manifests, applied in order at t=0
    actions:                         # kcm_lite.sim.scenario.actions
    - {at: 5, do: scale, kind: ReplicaSet, name: web, replicas: 5}
    load:                            # autoscaling metrics: kcm_lite.sim.nodes.load
    - {target: deployment/web, metric: cpu, total: {0: 500m, 5m: 4}}
    faults:                          # kcm_lite.sim.faults.types
    - {fault: crashManager, afterWrite: 3, restartAfter: 1}
    until: 30                        # seconds, or 5m
    expect:                          # kcm_lite.sim.scenario.expect
    - {within: 20, pods: {ready: true}, count: 5}

See *Scenario file reference* for all keys and placeholders. The package includes a JSON Schema for
editors, ``kcm_lite/scenario.schema.json``.
"""

import math
import os
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from functools import partial
from pathlib import Path
from pkgutil import resolve_name
from typing import Any

from kcm_lite.api.codec.yaml import Document
from kcm_lite.api.core import Node
from kcm_lite.api.kinds.catalog import NEWEST_RELEASE
from kcm_lite.api.kinds.releases import RELEASE_OPTION, using
from kcm_lite.api.meta import replace as changed
from kcm_lite.controllers.registry import REGISTERED
from kcm_lite.manager.checks import CHECKS
from kcm_lite.manager.featuregates import TODAY, text_of
from kcm_lite.manager.flags import FlagError, flags_of, parse
from kcm_lite.manager.options import new_options
from kcm_lite.manager.validation import Names, find_problems
from kcm_lite.reconcile.flags import InvalidFlag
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
from kcm_lite.sim.manifests.files import is_scenario as is_scenario
from kcm_lite.sim.manifests.kinds import custom_kinds
from kcm_lite.sim.manifests.reading import (
    DEFAULT_VERSION,
    SCENARIO_VERSION,
    Inert,
    Loaded,
    check_manifest,
)
from kcm_lite.sim.nodes.heartbeats import INTERVAL
from kcm_lite.sim.nodes.load import Load, check_load
from kcm_lite.sim.nodes.profile import Profile, check_profile, snake
from kcm_lite.sim.nodes.rules import rules_of
from kcm_lite.sim.nodes.shape import PLAIN as PLAIN_NODE
from kcm_lite.sim.nodes.shape import NodeShape, check_shape
from kcm_lite.sim.scenario.expect import Expectation, check_expect
from kcm_lite.sim.scenario.placeholders import substituted
from kcm_lite.sim.scenario.steps import Step, check_action, objects_of
from kcm_lite.util.values import plain, reject_nan

VERSION = SCENARIO_VERSION
"""The latest supported version of the scenario format. Older versions are also supported."""

NAME = re.compile(r"[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?")
MOST_NODES = 5000  # upstream's own limit
FAST, DEFAULT = (1000.0, 1000), (20.0, 30)  # (QPS, burst) of most recorded runs, and of upstream
FLAGS = ("kube-api-burst", "kube-api-qps")
"""The manager flags that affect a run, in addition to those that individual controllers read.

Other flags are validated, and the report lists them as having no effect.
"""

RELEASES = tuple(text_of((1, minor)) for minor in range(20, NEWEST_RELEASE[1] + 1))
"""The Kubernetes versions that a scenario can emulate. No older behavior is implemented."""


@dataclass(frozen=True)
class Scenario:
    """A validated scenario that is ready to run. Most fields match the keys of the file.

    Attributes:
        start: The UTC date and time at t=0, or None for the default.
        qps: The rate limit of each controller's client, in requests per second.
        burst: The burst size of that rate limit.
        release: The Kubernetes version that the controllers and, from 1.25 on, the API emulate.
        reference: Where the behavior was reported.
        lesson: A paragraph that explains what the scenario shows.
        source: The file that the scenario was read from.
        notes: Messages for the report about adjustments to the input.
        settle: Whether to end the run before ``until`` once all workloads have converged.
        node: The resources, labels and taints of the nodes.
        places: The name and source location of the first ``objects``, which have separate
            manifests.
        load: The metrics for autoscalers.
        heartbeat: The interval between node heartbeats, in seconds.
        settings: The values of the manager flags that controllers read, by flag name.
        live: Whether the objects were exported from a running cluster. See
            `kcm_lite.sim.snapshots.restore`.
    """

    id: str
    title: str = ""
    controller: str = ""
    nodes: int = 3
    start_at_second: int = 0
    seed: int = 0
    qps: float = DEFAULT[0]
    burst: int = DEFAULT[1]
    release: str = text_of(TODAY)
    reference: str = ""
    lesson: str = ""
    profile: Profile = field(default_factory=Profile)
    objects: tuple[Loaded, ...] = ()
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
    # If the user did not set the duration, the time to which the run can go on until it settles.
    _limit: float | None = None
    # The last applied manifest of each exported object; see `restore_last_applied`.
    _last_applied: tuple[tuple[tuple[str, str, str, str], str | None], ...] = ()

    def __post_init__(self) -> None:
        for name in ("nodes", "start_at_second", "seed", "qps", "burst", "until", "heartbeat"):
            object.__setattr__(self, name, plain(getattr(self, name)))
        reject_nan(vars(self))

    @property
    def namespace(self) -> str:
        """The namespace that the scenario runs in."""
        return self.id


def release(value: Any, path: str, problems: list[Problem]) -> str:
    """Validate a Kubernetes version. It must be quoted, because YAML reads 1.30 as 1.3."""
    if isinstance(value, int | float) and not isinstance(value, bool):
        want = f'"{RELEASES[0]}" to "{RELEASES[-1]}"'
        problems.append(Problem(path, f"got the number {value}, want {want} in quotes"))
        return text_of(TODAY)
    return str(choice(*RELEASES)(value, path, problems))


def version(value: Any, path: str, problems: list[Problem]) -> int:
    """Validate the version of the file format."""
    number: int = integer(1)(value, path, problems)
    if number > VERSION:
        text = f"got {number}, but this kcm-lite supports versions up to {VERSION}; upgrade it"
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
_REQUIRED = ("id", "until")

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
"""The keys that are copied directly to fields of `Scenario`."""


def parse_scenario(document: Document, *, release: str | None = None) -> Scenario:
    """Validate and parse a scenario.

    Args:
        release: The Kubernetes version to validate manifests against. Defaults to the scenario's.

    Raises:
        BadInput: The scenario is invalid. The error lists each problem and its location.
    """
    problems: list[Problem] = []
    raw = record(FIELDS, required=_REQUIRED)(plain(document.raw), "", problems)
    name = raw.get("id", "")
    if "id" in raw and isinstance(name, str) and not NAME.fullmatch(name):
        text = f"got {show(name)}, want a namespace name: at most 63 characters of a-z, 0-9 and -"
        problems.append(Problem("id", text))
    written = ("objects", "actions", "expect")
    raw = {k: substituted(v, name) if k in written else v for k, v in raw.items()}
    qps, burst, settings, notes = _flags(raw, problems)
    profile = check_profile(raw.get("kubelet"), "kubelet", problems)
    profile = changed(profile, version=raw.get("version", DEFAULT_VERSION))
    node = check_shape(raw.get("node"), "node", problems)
    now = release or raw.get("release", text_of(TODAY))
    manifests, check = raw.get("objects", ()), partial(check_manifest, namespace=name, release=now)
    with using(RELEASE_OPTION, RELEASE_OPTION.get() if release else 'release: "{}"'):
        objects = list_of(check)(manifests, "objects", problems)
        with custom_kinds(manifests):
            steps = _actions(raw.get("actions") or (), problems, name, now, document.source)
    faults = list_of(check_fault)(raw.get("faults", ()), "faults", problems)
    load = check_load(raw.get("load"), "load", problems)
    with custom_kinds([*manifests, *_untyped_manifests(steps)]):
        expect = check_expect(raw.get("expect") or [], "expect", problems, namespace=name)
    if problems:
        raise BadInput(problems, document)
    if late := expected_too_late(expect, raw["until"]):
        raise BadInput(late, document)
    scenario = Scenario(
        id=name,
        qps=qps,
        burst=burst,
        lesson=raw.get("lesson", "").strip(),
        profile=profile,
        objects=tuple(o for o in objects if o is not None),
        actions=tuple(sorted(steps, key=lambda s: s.at)),
        faults=tuple(f for f in faults if f is not None),
        expect=expect,
        source=document.source,
        settings=settings,
        notes=notes,
        node=node,
        load=load,
        **snake({key: raw[key] for key in PLAIN if key in raw}),
    )
    # Without nodes the interval is never used, so such a scenario is valid.
    if scenario.heartbeat == 0 and _has_nodes(scenario):
        raise BadInput([Problem("heartbeat", "got 0, want more than 0 seconds")], document)
    return scenario


def _actions(
    entries: Sequence[Mapping[str, Any]],
    problems: list[Problem],
    namespace: str,
    release: str,
    source: str,
) -> list[Step]:
    """Parse the valid actions. Those that apply manifests go first, because they can add kinds."""
    folder = Path(source).parent if source != "-" and os.path.isfile(source) else None
    found: list[list[Problem]] = [[] for _ in entries]
    parse_action = partial(check_action, namespace=namespace, release=release, _folder=folder)

    def check(i: int) -> Step | None:
        return parse_action(entries[i], f"actions[{i}]", found[i])

    first = {i: check(i) for i, entry in enumerate(entries) if {"object", "files"} & entry.keys()}
    with custom_kinds(_untyped_manifests(filter(None, first.values()))):
        steps = [first[i] if i in first else check(i) for i in range(len(entries))]
    problems += [problem for own in found for problem in own]
    return [step for step in steps if step is not None]


def _untyped_manifests(steps: Iterable[Step]) -> list[Mapping[str, Any]]:
    return [obj.raw for step in steps for obj in objects_of(step) if isinstance(obj, Inert)]


def _has_nodes(scenario: Scenario) -> bool:
    """Report whether a scenario starts with nodes or adds any later."""
    objects = (*scenario.objects, *(obj for step in scenario.actions for obj in objects_of(step)))
    return (
        scenario.nodes != 0
        or any(isinstance(obj, Node) for obj in objects)
        or any(step.do == "addNode" for step in scenario.actions)
    )


def expected_too_late(expect: Iterable[Expectation], until: float) -> list[Problem]:
    """Return a problem for each assertion that starts after the run ends."""
    text = (
        f"the assertion starts after the end of the run (until {until:g}); "
        "use an earlier time or make the run longer"
    )
    return [Problem(f"{e.where}.{e.mode}", text) for e in expect if until < e.start < math.inf]


def _preset_limits(raw: Mapping[str, Any]) -> tuple[float, int]:
    """Return the QPS and the burst that apply unless ``managerFlags`` sets them."""
    batch = raw.get("batch", "default")
    if batch == "default":
        rules = rules_of(raw.get("version", DEFAULT_VERSION))
        return DEFAULT if rules.default_rate_limit else FAST
    return DEFAULT if batch == "qps" else FAST


def _flags(
    raw: Mapping[str, Any], problems: list[Problem]
) -> tuple[float, int, dict[str, Any], tuple[str, ...]]:
    """Return the QPS, the burst, the controller settings and notes about ignored flags."""
    qps, burst = _preset_limits(raw)
    written = raw.get("managerFlags")
    if not written:
        return qps, burst, {}, ()
    options = new_options()
    flags, client = flags_of(options), options.generic.client_connection
    for i, text in enumerate(written):
        path, got = f"managerFlags[{i}]", f"got {show(text)}"
        try:
            if parse(flags, [text]):
                problems.append(Problem(path, f"{got}, want --FLAG=VALUE"))
            elif client.burst < 1:
                problems.append(Problem(path, f"{got}, want a number >= 1"))
        except FlagError as error:
            hint = f" ({error.hint})" if error.hint else ""
            problems.append(Problem(path, f"{got}: {error}{hint}"))
    if flags["kube-api-qps"].given:
        qps = max(client.qps, 0.0)  # upstream disables the limit with a negative value; we use 0
    if flags["kube-api-burst"].given:
        burst = client.burst
    followed = {name for controller in REGISTERED.values() for name in controller.flags}
    followed = {name for name in followed if not name.endswith("-file")}  # scenarios read no keys
    given = {name: flag.value for name, flag in flags.items() if flag.given and name not in FLAGS}
    settings = {name: value for name, value in given.items() if name in followed}
    idle = ", ".join(f"--{name}" for name in given if name not in followed)
    notes = [f"flags with no effect on the simulation: {idle}"] if idle else []
    values = {name: settings.get(name, f.value) for name, f in flags_of(new_options()).items()}
    for wrong in find_problems(CHECKS, values, Names((), {})):
        if wrong.flag in settings:  # not an error, because format version 1 allows these values
            del settings[wrong.flag]
            notes.append(f"--{wrong.flag} is ignored because its value is invalid: {wrong.message}")
    if settings.get("allocate-node-cidrs"):
        try:
            resolve_name("kcm_lite.controllers.nodeipam.flags:parse_ranges")(settings)
        except InvalidFlag as error:
            del settings["allocate-node-cidrs"]
            why = f"--{error.flag} is invalid: {error}"
            notes.append(f"--allocate-node-cidrs is ignored because {why}")
    return qps, burst, settings, tuple(notes)
