"""The examples that come with the package: ``example:web`` wherever a file is expected."""

from __future__ import annotations

import re
from pathlib import Path

import kcm_lite

FOLDER = Path(kcm_lite.__file__).with_name("examples")
if not FOLDER.is_dir():  # in a checkout or an editable install, they are next to the package
    FOLDER = FOLDER.parent.with_name("examples")
PREFIX = "example:"


def names() -> list[str]:
    """Return the names of the examples."""
    return sorted(path.stem for path in FOLDER.glob("*.yaml"))


def summary(name: str) -> str:
    """Return what an example is about: the first sentence of the comment at its top."""
    text = (FOLDER / f"{name}.yaml").read_text(encoding="utf-8")
    comment = " ".join(line[1:].strip() for line in re.findall(r"^#.*", text, re.MULTILINE))
    return re.split(r"[.:](?: |$)", comment)[0]


def located(path: str) -> str:
    """Return the file that a path means: an example's, or the path itself.

    Raises:
        ValueError: There is no example of that name.
    """
    if not path.startswith(PREFIX):
        return path
    name = path.removeprefix(PREFIX)
    if name not in names():
        raise ValueError(f"no example of this name; there are {', '.join(names())}")
    return str(FOLDER / f"{name}.yaml")


def write(folder: Path) -> list[Path]:
    """Write all examples into a folder, and return the files.

    Raises:
        FileExistsError: One of them is there already; nothing has been written.
        OSError: The folder cannot be written to.
    """
    files = sorted([*FOLDER.glob("*.yaml"), *FOLDER.glob("*.py")])
    texts = {folder / path.name: path.read_bytes() for path in files}
    for path in texts:
        if path.exists():
            raise FileExistsError(0, "exists already; nothing has been written", str(path))
    folder.mkdir(parents=True, exist_ok=True)
    for path, text in texts.items():
        path.write_bytes(text)
    return list(texts)
