"""A forwarding module, until its remaining users import the new path."""

from kcm_lite.api._kinds.strategy import is_managed

__all__ = ["is_managed"]
