"""How to add an optional extra, for the messages about a missing library."""

import sys


def install_hint(extra: str) -> str:
    """Return the remedy for a missing library of an extra, such as ``serve``."""
    # kcm-lite is not on PyPI, so the example must not install it by name.
    example = f'pip install ".[{extra}]" in a clone'
    hint = f"install kcm-lite again with the {extra} extra, as in {example}"
    if extra == "cel" and sys.version_info >= (3, 15):  # as in the extra's marker
        hint += " with Python 3.14, because the library has no wheels for later versions"
    return hint
