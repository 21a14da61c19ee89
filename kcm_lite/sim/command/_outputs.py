"""The flags ``--json`` and ``--html``: checked before the run, written after it."""

from __future__ import annotations

import json
import sys
from collections.abc import Callable, Mapping
from io import TextIOWrapper
from pathlib import Path

from kcm_lite.sim.command._escape import escape_json, escape_page
from kcm_lite.sim.command._outputpaths import check_overwrite, is_stdout, same_target
from kcm_lite.sim.command._reportfiles import is_report
from kcm_lite.sim.command.files import as_json, check_target, write_file
from kcm_lite.sim.input.check import BadInput, Problem
from kcm_lite.sim.scenario.run import Run


def check_outputs(json_path: str | None, html_path: str | None) -> dict[str, str]:
    """Return the target of each flag that was given; ``-`` is standard output.

    Raises:
        BadInput: Both flags name the same target.
        OSError: A target cannot be written, or holds something other than a report.
    """
    targets = {
        flag: "-" if is_stdout(Path(path)) else path
        for flag, path in (("--json", json_path), ("--html", html_path))
        if path is not None
    }
    if len(targets) == 2 and same_target(*targets.values()):
        raise BadInput(
            [
                Problem(
                    "--json and --html",
                    f"the two options cannot both write to {json_path}; use different paths",
                )
            ]
        )
    for flag, target in targets.items():
        if target != "-":
            _check(flag, target)
    return targets


def write_outputs(run: Run, targets: Mapping[str, str], page: Callable[[Run], str] | None) -> None:
    """Write a run to the targets from `check_outputs`; ``page`` renders it for ``--html``.

    Raises:
        OSError: A target cannot be written.
    """
    texts = {}
    if "--json" in targets:
        texts["--json"] = escape_json(json.dumps(as_json(run), indent=1, ensure_ascii=False)) + "\n"
    if page is not None:
        texts["--html"] = escape_page(page(run))
    for flag, text in texts.items():
        if targets[flag] != "-":
            _check(flag, targets[flag])  # the file may have appeared during a long run
            write_file(targets[flag], text)
        elif sys.stdout is not None:
            if isinstance(sys.stdout, TextIOWrapper):
                sys.stdout.reconfigure(encoding="utf-8", errors="backslashreplace")  # as in a file
            sys.stdout.write(text)


def _check(flag: str, target: str) -> None:
    check_target(target)
    check_overwrite(Path(target), flag, "a kcm-lite report", is_report)
