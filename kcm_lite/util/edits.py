"""Track the modules that have been edited in memory, and whether calls are being recorded.

Lower layers use this to detect that a new process would import different code from disk, and that
they must not take a fast path.
"""

import sys
from collections import Counter

EDITED_MODULES: set[str] = set()
"""Names of the modules that live cells have changed. `kcm_lite.notebook` maintains it."""

MODULES_WITH_EDITED_CODE: set[str] = set()
"""Those of `EDITED_MODULES` in which more than docstrings has changed."""

EDIT_COUNTS: Counter[str] = Counter()
"""How often a live cell has edited each module. A process that was forked earlier lacks an edit."""

FAST_PATHS_BYPASSED = False
"""True while ``follow_calls`` records, because a fast path skips calls that upstream makes."""


def code_in_memory() -> dict[str, str]:
    """Return the modules that a new process would import differently, for comparison with one.

    The reader's package has the digest of its cells, unless it was imported from files.
    """
    found = {name: f"edit {EDIT_COUNTS[name]}" for name in EDITED_MODULES}
    loader = getattr(sys.modules.get("my_manager"), "__loader__", None)
    if digest := getattr(loader, "digest_of_cells", None):
        found["my_manager"] = digest
    return found
