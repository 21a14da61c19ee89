"""The ``kcm-lite examples`` command."""

import argparse
import re
from pathlib import Path

from kcm_lite.cli.terminal import print_error, print_line
from kcm_lite.sim.manifests.examples import FOLDER, PREFIX, names
from kcm_lite.util.files import write_file


def main(args: argparse.Namespace) -> int:
    """List or copy the examples, and return the exit code."""
    if args.write is None:
        for name in names():
            print(f"{PREFIX}{name:<12} {summary(name)}")
        return 0
    try:
        written = copy_examples(Path(args.write))
    except OSError as error:
        return print_error(f"--write: {error.filename}: {error.strerror}")
    for path in written:
        print_line(str(path))
    return 0


def summary(name: str) -> str:
    """Return the first sentence of an example's leading comment."""
    text = (FOLDER / f"{name}.yaml").read_text(encoding="utf-8")
    comment = " ".join(line[1:].strip() for line in re.findall(r"^#.*", text, re.MULTILINE))
    return re.split(r"[.:](?: |$)", comment)[0]


def copy_examples(folder: Path) -> list[Path]:
    """Copy all examples to a directory and return their paths.

    Raises:
        FileExistsError: A destination file already exists. No files were written.
        OSError: The directory is not writable.
    """
    # An allowlist, because running the examples leaves caches next to them.
    files = sorted(path for path in FOLDER.rglob("*") if path.suffix in (".yaml", ".yml", ".py"))
    texts = {folder / path.relative_to(FOLDER): path.read_bytes() for path in files}
    for path in texts:
        if path.exists():
            raise FileExistsError(0, "the file already exists; no files were written", str(path))
    for path in texts:  # first, so that a file in the place of a directory leaves no partial copy
        path.parent.mkdir(parents=True, exist_ok=True)
    for path, text in texts.items():
        write_file(path, text)
    return list(texts)
