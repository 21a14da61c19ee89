"""What ``kcm-lite simulate`` prints: what became of the workloads, a timeline, the final state."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from textwrap import wrap

from kcm_lite.api.core import Namespace, Node
from kcm_lite.api.validation._crd import skipped_checks
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.command._escape import escape
from kcm_lite.sim.command.assumed import told
from kcm_lite.sim.command.claims import shared_claims
from kcm_lite.sim.command.drains import drain_lines
from kcm_lite.sim.command.look import PAGE, Look
from kcm_lite.sim.command.placement import crowded, unplaced
from kcm_lite.sim.command.services import lost_services
from kcm_lite.sim.command.summary import endings
from kcm_lite.sim.command.workloads import Answer, answers
from kcm_lite.sim.input.durations import stamp
from kcm_lite.sim.input.kinds import resource_named
from kcm_lite.sim.input.releases import api_note
from kcm_lite.sim.nodes.machines import Machine
from kcm_lite.sim.report.digest import digest
from kcm_lite.sim.report.tables import Table
from kcm_lite.sim.report.timeline import Line, around, timeline
from kcm_lite.sim.scenario.expect import Outcome
from kcm_lite.sim.scenario.parse import RELEASES, Scenario
from kcm_lite.sim.scenario.run import Run

FINAL = (
    "HorizontalPodAutoscaler",
    "Deployment",
    "CronJob",
    "Job",
    "ReplicaSet",
    "ReplicationController",
    "Pod",
    "ResourceQuota",
    "ConfigMap",
    "Node",
)
"""The kinds whose tables end a report, if there are any; nodes only if one takes no pods."""

LONGEST = 40
"""Rows of a table or lines of a timeline that are printed; what is left out is counted."""


TABLES = 12
"""Tables of the final state that are printed: a kind has one in each namespace."""

TIME = 9
"""Columns of a timeline that hold the time."""


def report(run: Run, *, every_line: bool = False, look: Look = PAGE) -> list[str]:
    """Return the lines of a run's report: how it ended, what was expected, what happened.

    On a terminal the answer comes first. In a pipe or a file, which scripts read, it comes last.
    """
    scenario, cluster = run.scenario, run.cluster
    title = f"{scenario.id}: {scenario.title}" if scenario.title else scenario.id
    lines = timeline(cluster.trace)
    found = verdicts(run)
    ending = endings(found, scenario.until, every_line=every_line, look=look)
    ending += [part for line in places(cluster, found) for part in look.wrapped(line)]
    expected = expectations(run.outcomes, lines) if run.outcomes else []
    said = [
        part for paragraph in notes(run) for line in ("", *paragraph) for part in look.wrapped(line)
    ]
    happened = [
        part
        for line in digest(lines, len(lines) if every_line else LONGEST)
        for part in look.wrapped(line, TIME)
    ]
    state = ["", look.bold(f"after {stamp(scenario.until)}")]
    tables = final_state(cluster)
    for name, table in tables if every_line else tables[:TABLES]:
        # Escaping changes the width of a cell, so it must precede the layout.
        escaped = Table(table.columns, tuple(tuple(map(escape, row)) for row in table.rows))
        state += ["", name, *shortened(str(fitted(escaped, look)).splitlines(), every_line)]
    if len(tables) > TABLES and not every_line:
        state += ["", f"... {len(tables) - TABLES} tables left out; --all prints them"]
    answer = [line for part in (ending, expected) if part for line in ("", *part)]
    parts = [answer, said, ["", *happened], state]
    if not look.terminal:
        parts = [["", *happened], said, state, answer]
    out = [look.bold(f"{title}  ({conditions(scenario)})")]
    out += [line for part in parts for line in part]
    if scenario.lesson:
        out += ["", *wrap(scenario.lesson, 80)]
    if scenario.reference:
        out += ["", f"reported: {scenario.reference}"]
    return [escape(line) for line in out]


def places(cluster: Cluster, found: Iterable[Answer]) -> list[str]:
    """Return what is to be said about nodes, unless an answer says it already."""
    said = "\n".join(answer.reason for answer in found)
    groups = [group for group in unplaced(cluster) if group.hints or group.why not in said]
    lines = [*drain_lines(cluster), *(line for group in groups for line in group.lines())]
    lines += lost_services(cluster)
    return shortened(lines, False) + shared_claims(cluster) + crowded(cluster)


def notes(run: Run) -> list[Sequence[str]]:
    """Return what else one must know to read the answers, in paragraphs: what was left out."""
    scenario, cluster = run.scenario, run.cluster
    out = list[Sequence[str]]()
    if cluster.inert:
        names = ", ".join(dict.fromkeys(map(str, cluster.inert)))
        out.append([f"stored, not simulated: {names}"])
    if skipped := {text for kind in cluster.server.kinds for text in skipped_checks(kind.schema)}:
        out.append(sorted(skipped))
    if assumptions := told(cluster):
        out.append(assumptions)
    if said := (*scenario.notes, *api_note(scenario.release)):
        out.append(said)
    if count := cluster.faults.waiting:
        out.append([f"{count} {'fault has' if count == 1 else 'faults have'} not begun"])
    if run.refused:
        count, what = len(run.refused), ", ".join(f"{r.action} at {r.t:g}" for r in run.refused)
        out.append([f"{count} {'action was' if count == 1 else 'actions were'} refused: {what}"])
    if late := [step for step in scenario.actions if step.at > scenario.until]:
        count, what = len(late), ", ".join(f"{step.do} at {step.at:g}" for step in late)
        verb = "action comes" if count == 1 else "actions come"
        out.append([f"{count} {verb} too late: {what}"])
    return out


def conditions(scenario: Scenario) -> str:
    """Return the conditions of a run in a few words."""
    count = scenario.nodes + sum(isinstance(obj, Node) for obj in scenario.objects)
    nodes = "1 node" if count == 1 else f"{count} nodes"
    limits = f"{scenario.qps:g}/{scenario.burst}" if scenario.qps > 0 else "none"
    release = "" if scenario.release == RELEASES[-1] else f", release {scenario.release}"
    return f"{nodes}, seed {scenario.seed}, client limits {limits}{release}"


def shortened(lines: list[str], every_line: bool) -> list[str]:
    """Leave out the middle of something long."""
    if every_line or len(lines) <= LONGEST:
        return lines
    half = LONGEST // 2
    left_out = f"... {len(lines) - 2 * half} lines left out; --all prints them"
    return [*lines[:half], left_out, *lines[-half:]]


def fitted(table: Table, look: Look) -> Table:
    """Return a table without the addresses if a terminal is too narrow for them."""
    width = max(map(len, str(table).splitlines()))
    if not look.terminal or width <= look.columns or "IP" not in table.columns:
        return table
    i = table.columns.index("IP")
    columns, *rows = (row[:i] + row[i + 1 :] for row in (table.columns, *table.rows))
    return Table(columns, tuple(rows))


def final_state(cluster: Cluster) -> list[tuple[str, Table]]:
    """Return the tables of all kinds of which there is something to see, with their headings."""
    out = []
    for kind in FINAL:
        resource = resource_named(kind)
        if kind == "Node" and not any(map(_remarkable, cluster.machines.by_name.values())):
            continue
        for namespace in _namespaces(cluster) if resource.namespaced else [""]:
            if cluster.objects(resource.type, namespace=namespace):
                table = cluster.get(kind, namespace=namespace, wide=True)
                where = f" in {namespace}" if namespace not in ("", cluster.namespace) else ""
                out.append((f"{resource.plural}{where}", table))
    return out


def _remarkable(machine: Machine) -> bool:
    return not machine.ready or machine.unschedulable or bool(machine.taints)


def _namespaces(cluster: Cluster) -> list[str]:
    """Return the cluster's own namespace first, then the others."""
    every = [n.metadata.name for n in cluster.objects(Namespace)]
    return [cluster.namespace, *(n for n in every if n != cluster.namespace)]


def verdicts(run: Run) -> list[Answer]:
    """Return what became of each workload: whether it got where its spec wants it."""
    return answers(run.cluster, run.scenario.until, settled=run.settled)


def expectations(outcomes: Iterable[Outcome], lines: Iterable[Line]) -> list[str]:
    """Return how the expectations came out; around a failure with what happened then."""
    out = []
    good = [o for o in outcomes if o.ok]
    bad = [o for o in outcomes if not o.ok]
    for outcome in bad:
        e = outcome.expectation
        what = {
            "at": f"not at {stamp(outcome.t)}",
            "within": f"not once until {stamp(outcome.t)}",
            "always": f"no more at {stamp(outcome.t)}",
        }[e.mode]
        out.append(f"FAILED {e.where} ({e.text}): {what}, found {outcome.found!r}")
        out += [f"    {line}" for line in around(lines, outcome.t)]
    out.append(f"{len(good)} of {len(good) + len(bad)} expectations held")
    return out
