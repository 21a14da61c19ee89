"""The two depths of a test run. ``KCM_LITE_ALL_TRIALS=1`` selects the full one."""

import os

import pytest


def trials(usual, *, full):
    """Return ``full`` in the full run, and otherwise ``usual``."""
    return full if os.environ.get("KCM_LITE_ALL_TRIALS") == "1" else usual


def _including(usual, cases):
    """Return the cases as a list. A renamed case must not drop out of the usual run."""
    cases = list(cases)
    missing = [case for case in usual if case not in cases]
    assert not missing, f"the usual run names cases that do not exist: {missing}"
    return cases


def chosen(cases, *, usual):
    """Return the cases that this run tries."""
    cases = _including(usual, cases)
    return trials(list(usual), full=cases)


def marked(cases, *, usual):
    """Return the cases as parameters, and give the marker ``full`` to all but ``usual``."""
    cases = _including(usual, cases)
    return [case if case in usual else pytest.param(case, marks=pytest.mark.full) for case in cases]


def evenly_spaced(cases, *, usual):
    """Return all cases in the full run, and otherwise this many, with the first and the last."""
    cases = list(cases)
    if len(cases) <= usual:
        return cases
    last = len(cases) - 1
    return trials([cases[step * last // (usual - 1)] for step in range(usual)], full=cases)


_CHAPTERS = "startup", "options", "replicaset", "job", "deployment", "expectations"
CHECKS = [*(f"{name}-rules" for name in _CHAPTERS), "closing-stories"]
SKIPPED_CHECKS = trials(CHECKS, full=[])
"""The IDs of the cells that a test of a whole page leaves out, because they repeat the rules."""
