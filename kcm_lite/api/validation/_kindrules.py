"""A forwarding module, until its remaining users import the new path."""

from kcm_lite.api._rules.untyped import validate_values

__all__ = ["validate_values"]
