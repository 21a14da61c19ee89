"""Temporary: forwards to the new location."""

from kcm_lite.sim.faults._runtime.target import *  # noqa: F403
