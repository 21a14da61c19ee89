"""Shorten the warnings that one mistake in a template repeats for many objects."""

from collections import Counter
from collections.abc import Iterable, Iterator

from kcm_lite.sim.actions.running import ABSENT
from kcm_lite.sim.report.wording import MAX_NAMES
from kcm_lite.whatif.findings.finding import Finding

SUBJECTS = {
    ABSENT: "invalid objects in the old version",
    "occurs twice; the last value counts": "repeated keys",
    "a key of this Secret has no value": "Secrets with a key that has no value",
    "but its pods are not replaced": "workloads that keep their pods",
    "but the pods that use it do not restart": "configuration changes without a restart",
    "but no running pod uses it": "changes to unused configuration",
    "has a field conflict that": "field conflicts",
    "unless its CRD is applied first": "new CRDs",
    "if it exists without the release's ownership": "new Namespaces",
    "has no endpoints: no pod": "Services that select no pod",
    "has no endpoints for port": "unknown port names",
    "routes to Service": "routes to missing Services",
    "routes to unknown port": "routes to unknown ports",
    "is ignored, because": "ignored fields",
    "no load is defined": "autoscalers without a load",
    "is ReadWriteOnce": "shared PVCs",
    "which has only generateName": "objects without a name",
    "is not due until": "CronJobs that are not due",
    "is assumed to run forever": "containers that never exit",
    ": its owner ": "missing owners",
    ": its node ": "missing nodes",
    "so all pods with its template": "exported pods that were failing",
    "so new pods are assumed": "exported Jobs that were failing",
    "but simulating that ends with": "workloads that differ from their export",
}
"""A phrase that identifies each kind of warning, and what its summary calls it."""


def summarized(lines: Iterable[str]) -> Iterator[str]:
    """Keep the first warnings of each kind and count the rest. Other lines are unchanged."""
    kinds = {phrase: f"warnings about {subject}" for phrase, subject in SUBJECTS.items()}
    return _first_of_each(
        [(line, next((kinds[p] for p in kinds if p in line), "")) for line in lines]
    )


def summarized_findings(findings: Iterable[Finding]) -> Iterator[str]:
    """Keep the first findings with each name and count the rest."""
    return _first_of_each([(f.line, f'"{f.name}" findings') for f in findings])


def _first_of_each(rows: list[tuple[str, str]]) -> Iterator[str]:
    """Shorten pairs of a line and its subject. A line without a subject is always kept."""
    total, seen = Counter(subject for _, subject in rows), Counter[str]()
    for line, subject in rows:
        seen[subject] += 1
        more = total[subject] - MAX_NAMES
        if not subject or more < 2 or seen[subject] <= MAX_NAMES:
            yield line
        elif seen[subject] == MAX_NAMES + 1:
            indent = line.removesuffix(line.lstrip())
            yield f"{indent}... {more} more {subject}; use --all to show them"
