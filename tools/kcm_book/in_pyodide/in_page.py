"""What the page "Paste your Deployment" asks; it runs in the reader's browser, beside the package.

There `kcm_live_worker.mjs` imports it. Everything that it returns is text or numbers, never HTML.
"""

import io
import json
import shlex
from argparse import Namespace
from collections.abc import Callable
from contextlib import redirect_stderr, redirect_stdout
from functools import partial
from pathlib import Path
from typing import Any

import msgspec

from kcm_book.in_pyodide.paste_edits import edits_of
from kcm_book.in_pyodide.paste_form import AFTER, FILE, Form, choices, in_words_of_form, options
from kcm_lite.api.codec.yaml import ManifestError
from kcm_lite.api.kinds.releases import RELEASE_OPTION, using
from kcm_lite.cli.arguments import parser
from kcm_lite.cli.simulate import options_of, read_and_simulate
from kcm_lite.sim.input.check import BadInput, Problem
from kcm_lite.sim.input.durations import stamp
from kcm_lite.sim.report.timeline import timeline
from kcm_lite.sim.report.wording import counted
from kcm_lite.viz.pictures import pictures
from kcm_lite.whatif.findings.changes import changes_of
from kcm_lite.whatif.findings.checks import CheckResult, check
from kcm_lite.whatif.inputs.questions import options_set
from kcm_lite.whatif.results import findings, notes, verdicts

MOST_LINES = 2000


def workloads(fields: str) -> str:
    """Return the workloads and containers that a `Form` in JSON lets the reader choose, as JSON."""
    return msgspec.json.encode(choices(msgspec.json.decode(fields, type=Form))).decode()


def answer(fields: str) -> str:
    """Simulate a `Form` in JSON, and return the result or the problems as JSON."""
    form = msgspec.json.decode(fields, type=Form)
    Path(FILE).write_text(form.manifest, encoding="utf-8")
    Path(AFTER).write_text(form.after, encoding="utf-8")
    flags = [f"--{name.replace('_', '-')}" for name in vars(_parse([FILE]))]
    reworded = partial(in_words_of_form, form=form, flags=flags)
    try:
        words = _words(form)
        made = _answer(_parse(words), reworded)
    except BadInput as error:
        made = {"problems": [*map(reworded, error.lines())]}
    except ManifestError as error:
        made = {"problems": [reworded(str(error))]}
    else:
        made["command"] = shlex.join(["kcm-lite", "simulate", *words])
    return json.dumps(made)


def _words(form: Form) -> list[str]:
    """Return the arguments of ``kcm-lite simulate``."""
    words, target = options(form)
    try:
        words += shlex.split(form.more)
    except ValueError as error:  # a quotation mark that is never closed
        raise BadInput([Problem("More options", str(error))]) from None
    questions = options_of(_parse(words)).questions
    if target and questions.target is None and options_set(questions):
        words.append(f"--target={target}")
    return words


def _parse(words: list[str]) -> Namespace:
    said = io.StringIO()
    try:
        with redirect_stdout(said), redirect_stderr(said):
            return parser().parse_args(["simulate", *words])
    except SystemExit:  # argparse has printed what is wrong, below how to call the command
        raise BadInput([Problem("", said.getvalue().strip().rpartition("error: ")[2])]) from None


def _answer(arguments: Namespace, reworded: Callable[[str], str]) -> dict[str, Any]:
    with using(RELEASE_OPTION, "--release {}"):
        run = read_and_simulate(options_of(arguments))
    found = verdicts(run)
    lines = timeline(run.cluster.trace)
    result = check(run, found)
    problems = result.reasons
    problems += [f"{why}: {text}" for why, texts in result.others.items() for text in texts]
    changes = [[change.line, *change.facts] for change in changes_of(run.cluster)]
    edits = edits_of(run.cluster.trace, found)
    changes += [[line] for line in edits.values()]
    changed_first = sorted(found, key=lambda outcome: outcome.ref not in edits)
    if result.headline:
        # The command's headline names the checks of --fail-on, which the form does not have.
        headline = result.headline if arguments.fail_on else _headline(result)
        changes.insert(0, [headline, *problems])
    remarks = [*findings(run, found), *(line for part in notes(run) for line in part)]
    return {
        "changes": [[*map(reworded, change)] for change in changes],
        "verdicts": [[*map(reworded, [answer.line, *answer.facts])] for answer in changed_first],
        "notes": [*map(reworded, remarks)],
        "pictures": [picture._asdict() for picture in pictures(run)],
        "timeline": [[stamp(line.t), reworded(line.text)] for line in lines[:MOST_LINES]],
        "left_out": max(0, len(lines) - MOST_LINES),
    }


def _headline(result: CheckResult) -> str:
    if result.passed:
        return f"PASSED: {AFTER} causes no regression"
    return f"FAILED: {AFTER} causes {counted(len(result.failed), 'regression')}"
