"""A forwarding module, until its remaining users import the new path."""

from kcm_lite.api._rules.events import validate_strictly

__all__ = ["validate_strictly"]
