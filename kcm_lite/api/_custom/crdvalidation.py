"""A forwarding module, until its remaining users import the new path."""

from kcm_lite.api._custom.definition import approval, skipped_checks

__all__ = ["approval", "skipped_checks"]
