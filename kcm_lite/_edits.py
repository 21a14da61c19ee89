"""Track the modules that have been edited in memory, and whether calls are being recorded.

Lower layers use this to detect that a new process would import different code from disk, and that
they must not take a fast path.
"""

EDITED_MODULES: set[str] = set()
"""Names of the modules that live cells have changed. `kcm_lite.notebook` maintains it."""

MODULES_WITH_EDITED_CODE: set[str] = set()
"""Those of `EDITED_MODULES` in which more than docstrings has changed."""

FAST_PATHS_BYPASSED = False
"""True while ``follow_calls`` records, because a fast path skips calls that upstream makes."""
