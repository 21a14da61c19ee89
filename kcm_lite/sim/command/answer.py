"""The outcome of a workload, as text and as structured data."""

from __future__ import annotations

from typing import Any

import msgspec

from kcm_lite.sim.report.deployments import Course


class Answer(msgspec.Struct, frozen=True):
    """The outcome of a workload.

    Attributes:
        subject: ``Kind/name``.
        state: For a Deployment, finished, stuck, paused or unfinished. For a Job, Complete, Failed,
            Suspended or unfinished. For other kinds, see `verdict_of`.
        line: A one-line summary.
        facts: Additional details, one per line.
        data: The outcome as JSON-compatible data.
        reason: Why the workload has not finished. Empty if it finished or the cause is unknown.
        course: A Deployment's pod counts over time.
    """

    subject: str
    state: str
    line: str
    facts: tuple[str, ...] = ()
    data: dict[str, Any] = {}
    reason: str = ""
    course: Course | None = None

    def lines(self) -> list[str]:
        """Return the summary followed by the indented details."""
        return [self.line, *(f"  {fact}" for fact in self.facts)]
