"""The text report of ``kcm-lite simulate``: workload outcomes, timeline and final state."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from math import inf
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
from kcm_lite.sim.input.check import nearest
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
from kcm_lite.trace import ApiWrite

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
"""The kinds shown in the final state. Nodes appear only if one is unready, cordoned or tainted."""

LONGEST = 40
"""Maximum number of table rows or timeline lines to print before truncating."""


TABLES = 12
"""Maximum number of final-state tables to print. There is one table per kind and namespace."""

TIME = 9
"""Width of the timeline's timestamp column."""


def report(run: Run, *, every_line: bool = False, look: Look = PAGE) -> list[str]:
    """Return the lines of a run's report, including outcomes, assertions and the timeline.

    The outcomes come first on a terminal, and last in a pipe or file, where scripts read them.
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
        state += ["", f"... {len(tables) - TABLES} tables omitted; use --all to show them"]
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
    """Return drain, scheduling, Service and volume diagnostics that the outcomes do not cover."""
    said = "\n".join(answer.reason for answer in found)
    groups = [group for group in unplaced(cluster) if group.hints or group.why not in said]
    lines = [*drain_lines(cluster), *(line for group in groups for line in group.lines())]
    lines += lost_services(cluster)
    return shortened(lines, False) + shared_claims(cluster) + crowded(cluster)


def notes(run: Run) -> list[Sequence[str]]:
    """Return paragraphs that describe what the simulation assumed or skipped."""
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
        out.append([f"{count} {'fault has' if count == 1 else 'faults have'} not started"])
    if run.refused:
        count, what = len(run.refused), ", ".join(f"{r.action} at {r.t:g}" for r in run.refused)
        out.append([f"{count} {'action was' if count == 1 else 'actions were'} rejected: {what}"])
    if late := [step for step in scenario.actions if step.at > scenario.until]:
        count, what = len(late), ", ".join(f"{step.do} at {step.at:g}" for step in late)
        verb = "action is" if count == 1 else "actions are"
        out.append([f"{count} {verb} scheduled after the end of the run: {what}"])
    if warnings := [*_unknown_nodes(run), *_unchecked_intervals(scenario)]:
        out.append(warnings)
    return out


def _unknown_nodes(run: Run) -> list[str]:
    """Warn about misspelled node names, with which ``count: 0`` would always pass."""
    assertions = [e for e in run.scenario.expect if e._node]
    if not assertions:
        return []
    earlier = (w.old for w in run.cluster.trace.of(ApiWrite) if isinstance(w.old, Node))
    names = sorted({node.metadata.name for node in (*run.cluster.objects(Node), *earlier)})
    return [
        f'{e.where}.pods.node: no node named "{e._node}" existed during the run'
        f"{nearest(e._node, names)}"
        for e in assertions
        if e._node not in names
    ]


def _unchecked_intervals(scenario: Scenario) -> list[str]:
    """Warn about ``always`` intervals that the run covers only in part."""
    return [
        f"{e.where}.always: the interval ends at {stamp(e.end)}, but the assertion was checked "
        f"only until the run ended at {stamp(scenario.until)}"
        for e in scenario.expect
        if e.mode == "always" and scenario.until < e.end < inf
    ]


def conditions(scenario: Scenario) -> str:
    """Summarize a run's node count, seed, rate limits and Kubernetes version."""
    count = scenario.nodes + sum(isinstance(obj, Node) for obj in scenario.objects)
    nodes = "1 node" if count == 1 else f"{count} nodes"
    limits = (
        f"QPS {scenario.qps:g}, burst {scenario.burst}" if scenario.qps > 0 else "no rate limit"
    )
    release = "" if scenario.release == RELEASES[-1] else f", release {scenario.release}"
    return f"{nodes}, seed {scenario.seed}, {limits}{release}"


def shortened(lines: list[str], every_line: bool) -> list[str]:
    """Truncate a long list of lines by omitting the middle."""
    if every_line or len(lines) <= LONGEST:
        return lines
    half = LONGEST // 2
    left_out = f"... {len(lines) - 2 * half} lines omitted; use --all to show them"
    return [*lines[:half], left_out, *lines[-half:]]


def fitted(table: Table, look: Look) -> Table:
    """Drop a table's IP column if the terminal is too narrow."""
    width = max(map(len, str(table).splitlines()))
    if not look.terminal or width <= look.columns or "IP" not in table.columns:
        return table
    i = table.columns.index("IP")
    columns, *rows = (row[:i] + row[i + 1 :] for row in (table.columns, *table.rows))
    return Table(columns, tuple(rows))


def final_state(cluster: Cluster) -> list[tuple[str, Table]]:
    """Return the heading and table for each reported kind that has objects."""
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
    """Return each workload's outcome, which shows whether it reached its desired state."""
    return answers(run.cluster, run.scenario.until, settled=run.settled)


def expectations(outcomes: Iterable[Outcome], lines: Iterable[Line]) -> list[str]:
    """Format the assertion results, with a timeline excerpt around each failure."""
    out = []
    good = [o for o in outcomes if o.ok]
    bad = [o for o in outcomes if not o.ok]
    for outcome in bad:
        e = outcome.expectation
        what = {
            "at": f"not true at {stamp(outcome.t)}",
            "within": f"never true up to {stamp(outcome.t)}",
            "always": f"no longer true at {stamp(outcome.t)}",
        }[e.mode]
        out.append(f"FAILED {e.where} ({e.text}): {what}, found {outcome.found!r}")
        out += [f"    {line}" for line in around(lines, outcome.t)]
    out.append(f"{len(good)} of {len(good) + len(bad)} assertions passed")
    return out
