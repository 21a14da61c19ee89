"""Tells lower layers that the loaded package differs from the files that a new process imports."""

EDITED_MODULES: set[str] = set()
"""Names of the modules that live cells have changed. `kcm_lite.notebook` maintains it."""
