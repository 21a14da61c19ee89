"""Temporary: forwards to the new location."""

from kcm_lite.sim.faults._runtime.plans import *  # noqa: F403
