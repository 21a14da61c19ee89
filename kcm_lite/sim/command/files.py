"""JSON serialization and atomic file output for ``kcm-lite simulate``."""

from __future__ import annotations

import errno
import os
import shutil
import tempfile
from pathlib import Path
from typing import Any

from kcm_lite.api.scheme import RESOURCES
from kcm_lite.api.serial import encode
from kcm_lite.sim.command._outputpaths import is_stream, open_stream
from kcm_lite.sim.command.assumed import assumed
from kcm_lite.sim.command.claims import shared_claims
from kcm_lite.sim.command.drains import drain_reports
from kcm_lite.sim.command.placement import unplaced
from kcm_lite.sim.command.report import verdicts
from kcm_lite.sim.command.services import lost_services
from kcm_lite.sim.report.timeline import timeline
from kcm_lite.sim.scenario.run import Run

TOLD = ("title", "until", "seed", "nodes", "release", "reference", "lesson")
"""The scenario fields that are included in the JSON report."""

VERSION = 1
"""Format version of `as_json`. Changing a key requires a new version; adding one does not."""


def as_json(run: Run) -> dict[str, Any]:
    """Return a run's timeline, final objects and outcomes as JSON-compatible data."""
    cluster = run.cluster
    objects = [
        encode(obj)
        for resource in RESOURCES
        for obj in cluster.objects(resource.type, namespace="")
        if obj.metadata.namespace not in ("kube-system", "kube-public", "kube-node-lease")
    ]
    return {
        "version": VERSION,
        "scenario": run.scenario.id,
        **{name: getattr(run.scenario, name) for name in TOLD},
        "ok": run.ok,
        "verdicts": [
            {"subject": a.subject, "state": a.state, "text": a.lines(), **a.data}
            for a in verdicts(run)
        ],
        "unplaced": [
            {"pods": list(group.pods), "message": group.why, "hints": list(group.hints)}
            for group in unplaced(cluster)
        ],
        "drains": drain_reports(cluster),
        "sharedClaims": shared_claims(cluster),
        "lostServices": lost_services(cluster),
        "assumed": assumed(cluster),
        "timeline": [
            {"t": line.t, "end": line.end, "subject": line.subject, "text": line.text}
            for line in timeline(cluster.trace)
        ],
        "expect": [
            {
                "where": o.expectation.where,
                "text": o.expectation.text,
                "ok": o.ok,
                "t": o.t,
                "found": o.found,
            }
            for o in run.outcomes
        ],
        "objects": objects,
        "not_simulated": [i.raw for i in cluster.inert],
        "not_followed": [],  # always empty; kept for compatibility
    }


def check_target(path: str) -> None:
    """Check that an output file is writable before starting the simulation.

    Raises:
        OSError: The file is not writable.
    """
    code, target = 0, Path(path)
    if not path or not target.parent.is_dir():
        code = errno.ENOENT
    elif target.is_dir():
        code = errno.EISDIR
    elif not os.access(target if target.exists() else target.parent, os.W_OK):
        code = errno.EACCES
    if code:
        raise OSError(code, os.strerror(code), path or '""')


def write_file(path: str, text: str) -> None:
    """Write a file atomically.

    Raises:
        OSError: The file cannot be written.
    """
    data = text.encode("utf-8", "backslashreplace")  # a lone surrogate becomes its JSON escape
    try:
        if is_stream(Path(path)):
            with open_stream(Path(path)) as stream:
                stream.write(data)
            return
        target = Path(path).resolve()
        # In a new directory, the partial file cannot collide with one of the user's.
        with tempfile.TemporaryDirectory(prefix=".kcm-lite-", dir=target.parent) as directory:
            part = Path(directory, target.name)
            part.write_bytes(data)
            if target.exists():
                shutil.copymode(target, part)
            part.replace(target)
    except OSError as error:
        raise OSError(error.errno, error.strerror, path) from None
