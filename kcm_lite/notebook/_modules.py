"""Temporary: forwards to the new location."""

from kcm_lite.notebook._live.modules import *  # noqa: F403
