"""Built-in examples. A name such as ``example:web`` is accepted in place of a file path."""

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
    """Return the first sentence of an example's leading comment."""
    text = (FOLDER / f"{name}.yaml").read_text(encoding="utf-8")
    comment = " ".join(line[1:].strip() for line in re.findall(r"^#.*", text, re.MULTILINE))
    return re.split(r"[.:](?: |$)", comment)[0]


def located(path: str) -> str:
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


def write(folder: Path) -> list[Path]:
    """Copy all examples to a directory and return their paths.

    Raises:
        FileExistsError: A destination file already exists. No files were written.
        OSError: The directory is not writable.
    """
    files = sorted([*FOLDER.glob("*.yaml"), *FOLDER.glob("*.py")])
    texts = {folder / path.name: path.read_bytes() for path in files}
    for path in texts:
        if path.exists():
            raise FileExistsError(0, "the file already exists; no files were written", str(path))
    folder.mkdir(parents=True, exist_ok=True)
    for path, text in texts.items():
        path.write_bytes(text)
    return list(texts)
