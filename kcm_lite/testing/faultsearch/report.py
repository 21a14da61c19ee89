"""The text of the search's findings, and of its summary."""

from collections import Counter
from collections.abc import Iterable, Mapping
from itertools import groupby

from kcm_lite.testing.faultsearch.attempt import Result, describe
from kcm_lite.testing.faultsearch.faults import Fault
from kcm_lite.testing.faultsearch.generated import step_name
from kcm_lite.testing.faultsearch.search import Outcome, Search

type Outcomes = Mapping[Fault, Outcome]

_WATCH_FAULTS = {"drop": "dropped", "expire": "expired", "lag": "lagging", "stale": "stale"}
_NEVER_COMPARED = """\
Never compared: Events, Leases, times, condition messages, pod placement,
  node ports, pod status other than phase and readiness, bookkeeping metadata,
  the order of finalizers and of list items with distinct types"""


def failures(outcomes: Outcomes) -> list[str]:
    """Return a paragraph for each finding. Faults with equal findings share one."""
    failed = {fault: outcome.failure for fault, outcome in outcomes.items() if outcome.failure}
    if not failed:
        return []
    tested = sum(bool(o.failure or (o.is_complete and not o.skipped)) for o in outcomes.values())
    heading = (
        f"{len(failed)} of {tested} faults changed the outcome.\n"
        "Each run below differs from the run without faults. Either one can be wrong."
    )
    return [heading, *_paragraphs(failed.items())]


def unconfirmed(search: Search | None, outcomes: Outcomes) -> list[str]:
    """Return a paragraph for each failure that occurred only once."""
    paragraphs = [_findings("Without a fault", r) for r in (search.failed_once if search else ())]
    for fault, outcome in outcomes.items():
        if outcome.is_complete:
            paragraphs += _paragraphs((fault, result) for result in outcome.unconfirmed)
    heading = "These failures did not recur, so they are not counted. They may be races:"
    return [heading, *paragraphs] if paragraphs else []


def gaps(outcomes: Outcomes, unfinished: str) -> list[str]:
    """Return a paragraph for each reason why the search is incomplete."""
    paragraphs = []
    done = {fault: outcome for fault, outcome in outcomes.items() if outcome.is_complete}
    if unfired := [f for f, o in done.items() if not (o.has_fired or o.skipped or o.failure)]:
        why = "the operator's writes or watches vary between runs"
        paragraphs.append(f"The search is incomplete: {_names(unfired)} never fired; {why}.")
    if unfinished:
        untested = ",".join(str(fault) for fault in outcomes if fault not in done)
        remedy = f'\nTo test the remaining faults, add replay="{untested}"' if untested else ""
        paragraphs.append(f"The search is incomplete: {unfinished}{remedy}")
    for fault, outcome in outcomes.items():
        if fault not in done and outcome.unconfirmed and not outcome.failure:
            (paragraph,) = _paragraphs([(fault, outcome.unconfirmed[0])])
            paragraphs.append(f"This failure has not been repeated yet:\n{paragraph}")
    return paragraphs


def skipped(outcomes: Outcomes) -> list[str]:
    """Return a line for each reason why faults were not possible."""
    reasons: dict[str, list[Fault]] = {}
    for fault, outcome in outcomes.items():
        if outcome.skipped:
            reasons.setdefault(outcome.skipped.splitlines()[0], []).append(fault)
    return [f"Skipped {_names(faults)}, because {reason}" for reason, faults in reasons.items()]


def summary(search: Search, outcomes: Outcomes) -> str:
    """Say which faults were tried, and what was not tried or not compared."""
    tried = Counter(fault.family for fault, outcome in outcomes.items() if not outcome.skipped)
    watch_faults = sum(tried[family] for family in _WATCH_FAULTS)
    counts = f"crashes: {tried['crash']}, outages: {tried['down']}, watch faults: {watch_faults}"
    lists = {
        "Watch faults": [f"{tried[f]} {word}" for f, word in _WATCH_FAULTS.items() if watch_faults],
        "Outside services, compared without the order of entries": search.fakes,
        "Work on timers, tested with faults that end within their step": [
            f"{step_name(step)} until t={window.opens:,.0f} s"
            for step, window in enumerate(search.timetable.windows)
            if window.activations
        ],
        "Watches without events, not tested": search.idle_watches,
        "Heartbeats and ignored writes, not used as crash points": search.heartbeats,
        "Kinds that only other controllers write, not compared": search.other_kinds,
        "Ignored, not compared": search.ignored.patterns,
    }
    lines = [f"No fault changed the outcome ({counts})."]
    if tried["late"]:
        lines.append(f"Crashes with a restart after a later step: {tried['late']}")
    if tried["error"]:
        lines.append(f"Failed writes to the API server: {tried['error']}")
    if tried["fail"]:
        lines.append(f"Failed calls to outside services: {tried['fail']}")
    lines += [f"{title}: {', '.join(items)}" for title, items in lists.items() if items]
    lines += skipped(outcomes) + search.timetable.notes
    lines.append(_NEVER_COMPARED)
    varying = {f"{label} {path}" for label, path in search.varying}
    if generated := sorted({*search.baseline.generated_fields(search.kinds), *varying}):
        lines += ["Values that differ between runs without faults:", *map("  {}".format, generated)]
    return "\n".join(lines)


def _paragraphs(results: Iterable[tuple[Fault, Result]]) -> list[str]:
    groups: dict[str, list[tuple[Fault, Result]]] = {}
    for fault, result in results:
        groups.setdefault(_findings("", result._replace(output="")), []).append((fault, result))
    paragraphs = []
    for (fault, result), *others in groups.values():
        text = _findings(f"With {result.fault or f'{fault}, which had not fired yet'}", result)
        same = f"\nThe same result: {_names(other for other, _ in others)}" if others else ""
        paragraphs.append(f'{text}{same}\nTo run only this fault, add replay="{fault}"')
    return paragraphs


def _findings(cause: str, result: Result) -> str:
    lines: list[str] = []
    for step, findings in groupby(result.findings, lambda finding: finding.step):
        lines.append(f"{'Then' if lines else cause}, after {step_name(step)}:")
        lines.append(describe([finding.difference for finding in findings]))
    return "\n".join(lines) + result.output


def _names(faults: Iterable[Fault]) -> str:
    return ", ".join(map(str, faults))
