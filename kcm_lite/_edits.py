"""Track the modules that have been edited in memory.

Lower layers use this to detect that a new process would import different code from disk.
"""

EDITED_MODULES: set[str] = set()
"""Names of the modules that live cells have changed. `kcm_lite.notebook` maintains it."""
