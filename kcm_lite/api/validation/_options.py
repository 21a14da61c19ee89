"""A forwarding module, until its remaining users import the new path."""

from kcm_lite.api._rules.options import check_options, reject_options, validate_initial_events

__all__ = ["check_options", "reject_options", "validate_initial_events"]
