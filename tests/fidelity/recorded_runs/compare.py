"""Compare a run of ours with a recorded one: strict, fair, and its times.

strict  The parts that came out identical in both recordings, to the last detail. A part may be
        exempt when a tie decides it; `EXEMPTIONS` says which ties, and why.
fair    What any correct control plane must do, whatever its latencies. A part that differed
        between the recordings may equal either of them.
times   Where a fair part is equal, its times must match within the sum of `tolerances`. They are
        not compared at all if the recording machine's throughput or a race set the pace.
"""

import itertools
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Any

from kcm_lite.sim.input.durations import parse_duration
from tests.fidelity.recorded_runs.parts import (
    COLLECTOR,
    POD_TIMES,
    Run,
    difference,
    resource,
    scales,
    text,
    view,
)

TOLERANCE = 0.5  # seconds
INSTANT = 0.15  # seconds: recorded times have one decimal
BATCH = 1.0  # seconds between the change of a pod and the sync of its Job
BULK = 500  # pods in one burst: the machine's throughput decides the moments

LOOPS = {"node-controller": 5.0, "pod-garbage-collector": 20.0}
"""How often controllers look that go by no event, by agent."""

PERIOD_FLAGS = {"node-controller": "--node-monitor-period="}
"""The flags that say so."""


@dataclass(frozen=True)
class Exemption:
    """A kind of tie, and the strict parts that it decides."""

    name: str
    reason: str
    parts: tuple[str, ...]  # a part's name, or the start of it up to a slash
    applies: Callable[[dict[str, Any], Run], bool]  # scenario, golden


@dataclass
class Part:
    """How one part came out."""

    name: str
    ok: bool
    note: str = ""
    exempt: str = ""  # name of the exemption, when the part differs for a known reason
    worst: float = 0.0  # largest difference of times
    late: list[tuple[str, float, float]] = field(default_factory=list)
    timed: bool = False
    tolerances: dict[str, float] = field(default_factory=dict)


@dataclass
class Verdict:
    """How a run came out."""

    strict: list[Part]
    fair: list[Part]

    @property
    def times(self) -> list[Part]:
        """The fair parts whose moments were compared."""
        return [p for p in self.fair if p.timed]

    @property
    def ok(self) -> bool:
        """Whether everything that is asked of the run holds."""
        return (
            all(p.ok or p.exempt for p in self.strict)
            and all(p.ok for p in self.fair)
            and not any(p.late for p in self.fair)
        )


def compare(scenario: dict[str, Any], golden: Run, ours: Run) -> Verdict:
    """Compare a run of ours with the recording of the same scenario."""
    return Verdict(
        [strict_part(part, scenario, golden, ours) for part in golden["deterministic"]],
        [fair_part(part, scenario, golden, ours) for part in fair_parts(golden)],
    )


def free_phase(scenario: dict[str, Any], golden: Run) -> float:
    """The longest period of the loops that wrote something."""
    periods = {agent: LOOPS[agent] for w in golden["writes"] if (agent := w["agent"]) in LOOPS}
    for agent, flag in PERIOD_FLAGS.items():
        for given in scenario.get("managerFlags") or ():
            if agent in periods and given.startswith(flag):
                periods[agent] = parse_duration(given.removeprefix(flag))
    return max(periods.values(), default=0.0)


def strict_part(part: str, scenario: dict[str, Any], golden: Run, ours: Run) -> Part:
    """Compare a part to the last detail."""
    theirs, mine = view(part, golden), view(part, ours)
    if theirs == mine:
        return Part(part, True)
    for exemption in EXEMPTIONS:
        named = any(part == p or (p[-1] == "/" and part.startswith(p)) for p in exemption.parts)
        if named and exemption.applies(scenario, golden):
            return Part(part, False, difference(theirs, mine), exempt=exemption.name)
    return Part(part, False, difference(theirs, mine))


def fair_parts(golden: Run) -> list[str]:
    """The parts that do not depend on latencies."""
    known = golden["deterministic"]
    pods = next((p for p in ("pods", "pods.victims", "pods.count") if p in known), "pods.count")
    if pods == "pods" and owners_start_together({}, golden):
        pods = "pods.apart"
    ends = [p for p in ("writes.scales", "final") if p in known]
    if is_bulk(golden) or steps_are_chance({}, golden):
        ends = ["final.settled" if p == "final" and not is_bulk(golden) else p for p in ends]
        return [*ends, "pods.victims" if "pods.victims" in known else "pods.count", "pods.count"]
    events = ["events.set"] if {"events", "events.set"} & set(known) else []
    if events and tells_again({}, golden):
        events = ["events.told"]
    elif events and combines_by_chance({}, golden):
        events = ["events.unnamed"]
    chased = revisions_are_chased({}, golden)
    objects = [
        f"{rule}/{key}"
        for key in golden["objects"]
        for rule in ("settled", "conditions")
        if rule == "conditions" or not is_sampled(key, golden)
        if not (chased and key.startswith("ControllerRevision/"))
    ]
    return ["writes.effects.apart" if chased else "writes.effects", *ends, pods, *events, *objects]


def recordings(golden: Run) -> Iterator[Run]:
    """Yield the first recording, and the second as far as it differed."""
    yield golden
    if second := golden.get("secondRun"):
        yield {**golden, **second, "objects": {**golden["objects"], **second.get("objects", {})}}


def tolerances(part: str, scenario: dict[str, Any], golden: Run) -> dict[str, float]:
    """Return the seconds by which a part's times may differ, by reason. They add up."""
    # A sync that just misses a pod change leaves it to the next sync.
    races = part.startswith("settled/Job/") and changes_a_second_apart(scenario, golden)
    return {
        "base": TOLERANCE,
        "spread": max(golden["timingSpread"].values(), default=0),
        "period": free_phase(scenario, golden),
        "batch": BATCH if races else 0.0,
    }


def fair_part(part: str, scenario: dict[str, Any], golden: Run, ours: Run) -> Part:
    """Compare a part with either recording; the better match counts."""
    mine = view(part, ours)
    throttled = is_bulk(golden) or steps_are_chance({}, golden)
    allowed = tolerances(part, scenario, golden)
    limit = sum(allowed.values()) + 1e-6
    best: Part | None = None
    for run in recordings(golden):
        theirs = view(part, run)
        out = Part(part, theirs == mine)
        if not out.ok:
            out.note = difference(theirs, mine)
        elif not throttled and (pairs := moments(part, run, ours)):
            out.timed, out.tolerances = True, allowed
            out.worst = max(abs(x - y) for _, x, y in pairs)
            out.late = [p for p in pairs if abs(p[1] - p[2]) > limit]
        if best is None or (out.ok, -len(out.late)) > (best.ok, -len(best.late)):
            best = out
    assert best is not None
    return best


def moments(part: str, golden: Run, ours: Run) -> list[tuple[str, float, float]]:
    """The moments of a part that correspond: what, when recorded, when with us."""
    kind, _, key = part.partition("/")
    if kind == "settled":
        if view(f"objects/{key}", golden) != view(f"objects/{key}", ours):
            return []
        pairs = zip(golden["objects"].get(key, ()), ours["objects"].get(key, ()), strict=True)
        return [(f"state {i}", a["t"], b["t"]) for i, (a, b) in enumerate(pairs)]
    collect = {"pods": pod_times, "events.set": event_times, "writes.effects": write_times}.get(
        "pods" if part.startswith("pods.") and part != "pods.count" else part
    )
    if collect is None:
        return []
    theirs, mine = collect(golden), collect(ours)
    return [
        (f"{label} #{i}", a, b)
        for label, times in theirs.items()
        for i, (a, b) in enumerate(zip(sorted(times), sorted(mine.get(label, ())), strict=False))
    ]


def pod_times(run: Run) -> dict[str, list[float]]:
    """Moments of the pods; equal pods of one owner are interchangeable."""
    out: dict[str, list[float]] = {}
    for p in run["pods"]:
        for key in POD_TIMES:
            if key in p:
                out.setdefault(f"{p['owner']} {key}", []).append(p[key])
    return out


def event_times(run: Run) -> dict[str, list[float]]:
    """First appearances of events, by object and reason."""
    out: dict[str, list[float]] = {}
    for e in run["events"]:
        out.setdefault(f"{e['kind']}/{e['name']} {e['reason']}", []).append(e["t"])
    return out


def write_times(run: Run) -> dict[str, list[float]]:
    """Moments of the writes that did something, status aside."""
    out: dict[str, list[float]] = {}
    for w in run["writes"]:
        if "code" in w or w.get("noop") or w["resource"].endswith("/status"):
            continue
        name = "" if resource(w) == "pods" else f"/{w['name']}"
        out.setdefault(f"{w['agent']} {w['verb']} {w['resource']}{name}", []).append(w["t"])
    return out


# ---- ties


def is_bulk(golden: Run) -> bool:
    """Whether so much happens at once that the recording machine's throughput shows."""
    busiest = 0
    times = sorted(p["created"] for p in golden["pods"])
    start = 0
    for end, t in enumerate(times):
        while t - times[start] > 10:
            start += 1
        busiest = max(busiest, end - start + 1)
    return busiest >= BULK


def is_sampled(key: str, golden: Run) -> bool:
    """Whether a Job's status, written once a second, showed other counts in each recording."""
    first = [view(f"settled/{key}", run) for run in recordings(golden)]
    return key.startswith("Job/") and first[:-1] != first[1:]


def peers_change_together(scenario: dict[str, Any], golden: Run) -> bool:
    """Whether two pods of one owner make the same step in the same instant, without a grid."""
    if (scenario.get("kubelet") or {}).get("gap"):
        return False
    for steps in pod_times(golden).values():
        times = sorted(steps)
        if any(b - a <= INSTANT for a, b in itertools.pairwise(times)):
            return True
    return False


def owners_start_together(scenario: dict[str, Any], golden: Run) -> bool:
    """Whether pods of several owners were created in the same instant."""
    born = sorted((p["created"], str(p["owner"])) for p in golden["pods"])
    return any(b[0] - a[0] <= INSTANT and a[1] != b[1] for a, b in itertools.pairwise(born))


def controllers_act_together(scenario: dict[str, Any], golden: Run) -> bool:
    """Whether writes of two controllers were committed in the same instant."""
    return any(
        b["t"] - a["t"] <= INSTANT and a["agent"] != b["agent"]
        for a, b in itertools.pairwise(golden["writes"])
    )


def steps_are_chance(scenario: dict[str, Any], golden: Run) -> bool:
    """Whether the two recordings scaled a replica set by different steps."""
    first, second = recordings(golden), golden.get("secondRun", {})
    return "writes" in second and len({text(scales(run)) for run in first}) > 1


def changes_a_second_apart(scenario: dict[str, Any], golden: Run) -> bool:
    """Whether the pods of a Job change just when the syncs of earlier changes are due."""
    about_jobs = scenario.get("controller") in ("job", "cronjob")
    if not about_jobs or (scenario.get("kubelet") or {}).get("gap"):
        return False
    times = sorted(t for steps in pod_times(golden).values() for t in steps)
    return any(abs(b - a - 1) <= INSTANT for a, b in itertools.combinations(times, 2))


def tells_again(scenario: dict[str, Any], golden: Run) -> bool:
    """Whether the CronJob controller lost a write, and with it told its events twice."""
    return any("cronjob-controller" in conflicts for conflicts in golden.get("conflicts", ()))


def combines_by_chance(scenario: dict[str, Any], golden: Run) -> bool:
    """Whether a DaemonSet's events are so many that from the tenth on they are one."""
    return any(
        e["kind"] == "DaemonSet" and "(combined from" in e["message"] for e in golden["events"]
    )


def revisions_are_chased(scenario: dict[str, Any], golden: Run) -> bool:
    """Whether a controller made a revision again in the instant in which it was collected."""
    made = [w for w in golden["writes"] if w["resource"] == "controllerrevisions"]
    return any(
        a["agent"] == COLLECTOR != b["agent"] and abs(a["t"] - b["t"]) <= INSTANT
        for a, b in itertools.permutations(made, 2)
    )


def collector_acts_together(scenario: dict[str, Any], golden: Run) -> bool:
    """Whether the collector and a controller wrote pods in the same instant."""
    pods = [w for w in golden["writes"] if resource(w) == "pods"]
    return any(
        abs(a["t"] - b["t"]) <= INSTANT and (a["agent"] == COLLECTOR) != (b["agent"] == COLLECTOR)
        for a, b in itertools.combinations(pods, 2)
    )


def collection_is_seen_in_parts(scenario: dict[str, Any], golden: Run) -> bool:
    """Whether pods were deleted as a collection: one after the other, with syncs in between."""
    return any(w["verb"] == "deletecollection" and resource(w) == "pods" for w in golden["writes"])


EXEMPTIONS = (
    Exemption(
        "sync during a bulk deletion",
        "Deleting a collection marks its pods one at a time. A sync may observe any intermediate "
        "state, so the status that it writes varies. The fair comparison still checks the lasting "
        "states.",
        tuple(
            f"{part}/{kind}/"
            for part, kind in (
                ("writes", "replicasets"),
                ("writes", "deployments"),
                ("objects", "ReplicaSet"),
                ("objects", "Deployment"),
            )
        ),
        collection_is_seen_in_parts,
    ),
    Exemption(
        "simultaneous pod changes",
        "Unless the scenario staggers them, several pods of one owner change at the same time. The "
        "number of syncs, and therefore the intermediate status counts, depend on a race. The fair "
        "comparison still checks the lasting states and the controller's actions.",
        ("writes", "writes.set", "writes/replicasets/", "objects/ReplicaSet/"),
        peers_change_together,
    ),
    Exemption(
        "owners create pods concurrently",
        "Two owners create pods concurrently, so the overall creation order varies, and so does "
        "the round-robin assignment of pods to nodes.",
        ("pods",),
        owners_start_together,
    ),
    Exemption(
        "controllers write concurrently",
        "One write triggers both the Deployment and ReplicaSet controllers, or both the CronJob "
        "and Job controllers. Latency determines whose next write is committed first. The order of "
        "writes is still compared for each controller and for each object.",
        ("writes",),
        lambda scenario, golden: (
            scenario.get("controller") in ("deployment", "cronjob")
            and controllers_act_together(scenario, golden)
        ),
    ),
    Exemption(
        "sync races with a pod change",
        "A pod change triggers a Job sync one second later. Unless the scenario staggers them, "
        "pods also change state at whole-second intervals, so the sync races with the next change "
        "and may write either `ready` count. The fair comparison still checks the lasting states, "
        "the controller's actions and their timing.",
        ("writes", "objects/Job/"),
        changes_a_second_apart,
    ),
    Exemption(
        "event repeated after a late status update",
        "The CronJob controller records an event before it updates the status. If that update "
        "loses a race, the next sync records the event again.",
        ("events", "events.set"),
        tells_again,
    ),
    Exemption(
        "race with the garbage collector",
        "The garbage collector deletes a Job's pods while the Job controller removes their "
        "finalizers. The first delete request has a resourceVersion precondition, and is retried "
        "without it if it is rejected. A race determines which pods need the retry.",
        ("writes", "writes.set"),
        collector_acts_together,
    ),
    Exemption(
        "arbitrary node order",
        "A DaemonSet update visits nodes in Go's random map order. Starting with the tenth, "
        "similar events are combined into one that names the last pod, so that name varies.",
        ("events", "events.set"),
        combines_by_chance,
    ),
    Exemption(
        "revision re-created during deletion",
        "While a StatefulSet waits for its pods to be deleted, its controller keeps re-creating "
        "the revision and the garbage collector keeps deleting it. A race determines when the "
        "garbage collector observes each new revision, and which pods are gone by then.",
        (
            *("writes", "writes.set", "writes.createsAndDeletes", "writes/controllerrevisions/"),
            *("writes/statefulsets/", "objects/ControllerRevision/", "objects/StatefulSet/"),
        ),
        revisions_are_chased,
    ),
    Exemption(
        "variable number of rollout steps",
        "Each rollout step depends on which pods are ready when the status is written. If the two "
        "recordings took different steps, the number of steps and the ReplicaSet's generation are "
        "not deterministic, even if their final values happen to match.",
        ("final",),
        steps_are_chance,
    ),
)
