"""How many seeds or examples an expensive randomized test tries."""

import os


def trials(usual: int, *, full: int) -> int:
    """Return ``full`` if ``KCM_LITE_ALL_TRIALS=1`` is set, and otherwise ``usual``."""
    return full if os.environ.get("KCM_LITE_ALL_TRIALS") == "1" else usual
