"""Faults from their entries in a scenario file."""

from kcm_lite.sim.faults.types import check_fault
from kcm_lite.sim.input.check import BadInput


def read_fault(raw):
    problems = []
    fault = check_fault(raw, "fault", problems)
    if fault is None:
        raise BadInput(problems)
    return fault
