"""Built-in examples. A name such as ``example:web`` is accepted in place of a file path."""

from pathlib import Path

import kcm_lite

FOLDER = Path(kcm_lite.__file__).with_name("examples")
if not FOLDER.is_dir():  # in a checkout or an editable install, they are next to the package
    FOLDER = FOLDER.parent.with_name("examples")
PREFIX = "example:"
LIST = Path(__file__).with_suffix(".txt")
"""The files of `FOLDER` that a wheel gets. In a clone, that folder can also have private files."""


def names() -> list[str]:
    """Return the names of the examples."""
    return sorted(path.stem for path in FOLDER.glob("*.yaml"))


def resolve(path: str) -> str:
    """Resolve ``example:NAME`` to its file; return other paths unchanged.

    Raises:
        ValueError: The example does not exist.
    """
    if not path.startswith(PREFIX):
        return path
    name = path.removeprefix(PREFIX)
    if name not in names():
        raise ValueError(f'unknown example "{name}"; available: {", ".join(names())}')
    return str(FOLDER / f"{name}.yaml")
