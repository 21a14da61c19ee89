"""Read the old addresses of pages, for the build and for ``make style``."""

from pathlib import Path

import yaml

FILE = "_redirects.yml"


def read_redirects(root: Path, own: dict[str, str] | None = None) -> dict[str, str]:
    """Return the new address for each old one.

    Args:
        root: The folder of ``_config.yml``.
        own: The value of ``kcm_moved`` there, whose entries take precedence.
    """
    path = root / FILE
    if not path.exists():  # another book can use the extension, and has no old addresses
        return own or {}
    with path.open("rb") as file:  # a syntax error then names the file
        listed = yaml.safe_load(file) or {}
    return {**listed, **(own or {})}
