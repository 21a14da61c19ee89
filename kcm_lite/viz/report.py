"""A self-contained HTML report of a run: verdict, plots, final state, timeline and decisions.

The report embeds plotly.js, so it works offline.
"""

import json
from collections.abc import Iterable, Sequence
from html import escape
from importlib.resources import files

from plotly.offline import get_plotlyjs

from kcm_lite import __version__
from kcm_lite.sim.diagnosis.workloads import WorkloadOutcome
from kcm_lite.sim.input.durations import stamp
from kcm_lite.sim.report.timeline import timeline
from kcm_lite.sim.scenario.run import Run
from kcm_lite.trace import Decision
from kcm_lite.viz import rows
from kcm_lite.viz.pictures import QUIET, Picture, pictures
from kcm_lite.whatif.findings.changes import changes_of
from kcm_lite.whatif.findings.checks import check
from kcm_lite.whatif.results import (
    describe_settings,
    final_state,
    findings,
    notes,
    title_of,
    verdicts,
)

MAX_ROWS = 2000  # the maximum number of rows per table


def page(run: Run) -> str:
    """Return the HTML report for a run."""
    title, found = title_of(run), verdicts(run)
    shown = list(pictures(run))
    figures = {picture.key: picture.figure for picture in shown}
    data = json.dumps(figures).replace("<", "\\u003c")  # safe inside a script element
    return "\n".join(
        [
            "<!doctype html>",
            '<html lang="en"><head><meta charset="utf-8">',
            '<meta name="viewport" content="width=device-width, initial-scale=1">',
            '<link rel="icon" href="data:,">',
            f"<title>{escape(title)}</title>",
            f"<style>{_asset('report.css')}</style></head><body><main>",
            f"<h1>{escape(title)}</h1>",
            f'<p class="sub">{escape(describe_settings(run.scenario))}</p>',
            *_check_result(run, found),
            *_tiles(run),
            *_verdicts(run, found),
            *_expectations(run),
            *map(_plot, shown),
            *_final(run),
            *_timeline(run),
            *_decisions(run),
            f"<footer>kcm-lite {__version__}. Virtual time; the same seed gives the same run."
            "</footer></main>",
            f'<script type="application/json" id="figures">{data}</script>',
            f"<script>{get_plotlyjs()}</script>",
            f'<script type="module">{_asset("report.js")}</script>',
            "</body></html>",
        ]
    )


def _asset(name: str) -> str:
    return files("kcm_lite.viz").joinpath(name).read_text(encoding="utf-8")


def _plot(picture: Picture) -> str:
    caption = escape(picture.caption)
    return (
        f'<h2>{picture.heading}</h2><figure><div class="plot" id="{picture.key}" role="img" '
        f'aria-label="{caption}"></div><figcaption>{caption}</figcaption></figure>'
    )


def _list(lines: Iterable[str]) -> str:
    items = "".join(f"<li>{escape(line)}</li>" for line in lines)
    return items and f"<ul>{items}</ul>"


def _check_result(run: Run, found: Sequence[WorkloadOutcome]) -> list[str]:
    """Return the result of the checks, and the assumptions that it rests on."""
    result, out = check(run, found), []
    if result.headline:
        out.append(f'<h2 class="{"good" if result.passed else "bad"}">{result.headline}</h2>')
        out.append(_list(result.reasons))
    assumed = [line for paragraph in notes(run, brief=True) for line in paragraph]
    for heading, lines in {**result.others, "assumptions and notes": assumed}.items():
        out += [f"<h3>{heading[0].upper()}{heading[1:]}</h3>", _list(lines)] if lines else []
    return out


def _tiles(run: Run) -> list[str]:
    scenario, trace = run.scenario, run.cluster.trace
    pods = rows.pod_states(trace, end=scenario.until).named()
    ready = sum(pod["state"] == "ready" and pod["end"] >= scenario.until for pod in pods)
    writes = sum(write["agent"] not in QUIET for write in rows.writes(trace).named())
    tiles = [
        (stamp(scenario.until), "virtual time"),
        (f"{len({pod['pod'] for pod in pods}):,}", "pods created"),
        (f"{ready:,}", "ready at the end"),
        (f"{writes:,}", "API writes"),
    ]
    if run.outcomes:
        passed = sum(o.ok for o in run.outcomes)
        tiles.append((f"{passed} of {len(run.outcomes)}", "assertions passed"))
    return [
        '<div class="tiles">',
        *(f'<div class="tile"><b>{escape(n)}</b><span>{t}</span></div>' for n, t in tiles),
        "</div>",
    ]


def _expectations(run: Run) -> list[str]:
    if not run.outcomes:
        return []
    out = ['<h2>Assertions</h2><ul class="expect">']
    for o in run.outcomes:
        mark, kind = ("✓", "good") if o.ok else ("✗", "bad")
        note = "" if o.ok else f" <b>at {stamp(o.t)} found {escape(repr(o.found))}</b>"
        out.append(
            f'<li><span class="{kind}">{mark}</span> {escape(o.expectation.text)}{note}</li>'
        )
    return [*out, "</ul>"]


def _verdicts(run: Run, found: Sequence[WorkloadOutcome]) -> list[str]:
    out = []
    changes = changes_of(run.cluster, every_line=True)
    for line, facts in [*((c.line, c.facts) for c in changes), *((a.line, a.facts) for a in found)]:
        out += [f'<p class="verdict">{escape(line)}</p>', _list(facts)]
    out += [f"<p>{escape(line)}</p>" for line in findings(run, found)]
    return ["<h2>Verdict</h2>", *out] if out else []


def _final(run: Run) -> list[str]:
    out = [f"<h2>After {stamp(run.scenario.until)}</h2>"]
    for name, table in final_state(run.cluster):
        rows = _html_table(table.columns, table.rows)
        out += [f"<details open><summary>{escape(name)}</summary>", rows, "</details>"]
    return out


def _html_table(columns: Sequence[str], rows: Sequence[Sequence[str]], last: str = "") -> str:
    """Return a table that scrolls; ``last`` is the class of its last column."""
    head = "".join(f"<th>{escape(c)}</th>" for c in columns)
    body = []
    for row in rows[:MAX_ROWS]:
        cells = [f"<td>{escape(cell)}</td>" for cell in row]
        if last:
            cells[0] = f'<td class="time">{escape(row[0])}</td>'
            cells[-1] = f'<td class="{last}">{escape(row[-1])}</td>'
        body.append(f"<tr>{''.join(cells)}</tr>")
    if len(rows) > MAX_ROWS:
        text = f"{len(rows) - MAX_ROWS:,} more"
        body.append(f'<tr><td colspan="{len(columns)}">{text}</td></tr>')
    return (
        '<div class="scroll tall" tabindex="0"><table><thead><tr>'
        f"{head}</tr></thead><tbody>{''.join(body)}</tbody></table></div>"
    )


def _timeline(run: Run) -> list[str]:
    rows = [(stamp(line.t), line.text) for line in timeline(run.cluster.trace)]
    return ["<h2>Timeline</h2>", _html_table(("TIME", "WHAT HAPPENED"), rows, last="text")]


def _decisions(run: Run) -> list[str]:
    decisions = run.cluster.trace.of(Decision)
    rows = [(stamp(d.t), d.what, d.subject, d.reason) for d in decisions]
    if not rows:
        return []
    head = ("TIME", "DECISION", "SUBJECT", "REASON")
    return ["<h2>Decisions</h2>", _html_table(head, rows, last="text")]
