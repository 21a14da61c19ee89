"""Tell a test that one of its faults had no effect, so that it does not pass for no reason."""

from __future__ import annotations

import warnings
from collections.abc import Mapping, Sequence


def report_unfired(report: Mapping[str, Sequence[str]]) -> None:
    """Warn of the faults in a report from `kcm_lite.sim.faults._plans.unfired`.

    Raises:
        ValueError: A fault names a kind that the cluster does not have.
    """
    if report["unknown"]:
        raise ValueError("\n".join(report["unknown"]))
    if report["unfired"]:
        advice = "Check its keys, or let the test run for longer."
        lines = [f"kcm-lite: a fault never fired. {advice}", *report["unfired"]]
        warnings.warn("\n".join(lines), stacklevel=1)
