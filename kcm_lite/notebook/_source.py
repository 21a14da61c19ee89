"""Temporary: forwards to the new location."""

from kcm_lite.notebook._live.source import *  # noqa: F403
