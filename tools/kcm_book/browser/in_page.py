"""What the page "Paste your Deployment" asks; it runs in the reader's browser, beside the package.

There `kcm_live_worker.mjs` imports it. Everything that it returns is text or numbers, never HTML.
"""

from __future__ import annotations

import io
import json
import shlex
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path
from typing import Any

from kcm_lite.api.codec.yaml import ManifestError
from kcm_lite.api.kinds.releases import RELEASE_OPTION, using
from kcm_lite.cli.arguments import parser
from kcm_lite.cli.simulate import options_of, read_and_simulate
from kcm_lite.sim.input.check import BadInput
from kcm_lite.sim.input.durations import stamp
from kcm_lite.sim.report.timeline import timeline
from kcm_lite.viz.pictures import pictures
from kcm_lite.whatif.findings.changes import changes_of
from kcm_lite.whatif.findings.checks import check
from kcm_lite.whatif.results import findings, notes, verdicts

FILE, AFTER = "manifest.yaml", "after.yaml"
MOST_LINES = 2000


def answer(manifest: str, options: str, more: str = "", after: str = "") -> str:
    """Return what became of a manifest, as JSON.

    Args:
        manifest: What the reader pasted.
        options: A JSON list of words, as after ``kcm-lite simulate FILE``.
        more: Further ones in one line, as in a shell.
        after: The manifests to apply once the first ones have settled, if any.
    """
    Path(FILE).write_text(manifest, encoding="utf-8")
    upgrade = [f"--apply={AFTER}"] if after.strip() else []
    Path(AFTER).write_text(after, encoding="utf-8")
    try:
        words = [FILE, *upgrade, *json.loads(options), *shlex.split(more)]
    except ValueError as error:  # a quotation mark that is never closed
        return json.dumps({"problems": [f"More options: {error}"]})
    said = io.StringIO()
    try:
        with redirect_stdout(said), redirect_stderr(said):
            arguments = parser().parse_args(["simulate", *words])
        made = _answer(arguments)
    except SystemExit:  # argparse has printed what is wrong, below how to call the command
        made = {"problems": [said.getvalue().strip().rpartition("error: ")[2]]}
    except BadInput as error:
        made = {"problems": error.lines()}
    except ManifestError as error:
        made = {"problems": [str(error)]}
    else:
        made["command"] = shlex.join(["kcm-lite", "simulate", *words])
    return json.dumps(made)


def _answer(arguments: Any) -> dict[str, Any]:
    with using(RELEASE_OPTION, "--release {}"):
        run = read_and_simulate(options_of(arguments))
    found = verdicts(run)
    lines = timeline(run.cluster.trace)
    result = check(run, found)
    problems = result.reasons
    problems += [f"{why}: {text}" for why, texts in result.others.items() for text in texts]
    changes = [[change.line, *change.facts] for change in changes_of(run.cluster)]
    return {
        "changes": [[result.headline, *problems], *changes] if result.headline else changes,
        "verdicts": [[answer.line, *answer.facts] for answer in found],
        "notes": [
            *findings(run, found),
            *(line for part in notes(run) for line in part),
        ],
        "pictures": [picture._asdict() for picture in pictures(run)],
        "timeline": [[stamp(line.t), line.text] for line in lines[:MOST_LINES]],
        "left_out": max(0, len(lines) - MOST_LINES),
    }
