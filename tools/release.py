"""Record a release, so that the tests keep its readers' stored work opening.

It reads that commit from git, whatever is checked out. If it fails, you can run it again.
"""

import argparse
import io
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import zipfile
from collections.abc import Iterable
from pathlib import Path

import yaml

from kcm_book.export.tangle import files_of
from kcm_book.page_lists import ROOT
from kcm_book.pages.part_two import is_editable
from kcm_book.releases import archive, notebooks
from kcm_lite.workbook.cells import code_of
from kcm_lite.workbook.editions import released

VERSIONS = archive.FOLDER / "versions.txt"


def git(*arguments: str) -> subprocess.CompletedProcess[bytes]:
    """Run git in the repository."""
    return subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True)


def run_with(checkout: Path, *arguments: str, cwd: Path) -> None:
    """Run Python with the release's own package."""
    environment = os.environ | {"PYTHONPATH": str(checkout)}
    command = [sys.executable, *arguments]
    if subprocess.call(command, cwd=cwd, env=environment, stdout=subprocess.DEVNULL):
        sys.exit("The release is not recorded. Fix the error above, and run this again.")


def add_lines(path: Path, lines: Iterable[str]) -> None:
    """Append the lines that a file lacks."""
    merged = dict.fromkeys([*path.read_text(encoding="utf-8").splitlines(), *lines])
    path.write_text("\n".join([*merged, ""]), encoding="utf-8", newline="\n")


def record_lists(checkout: Path) -> None:
    """Record the pages and their live cells, under which browsers store readers' drafts."""
    toc = yaml.safe_load((checkout / "_toc.yml").read_text(encoding="utf-8"))
    pages = [page.removesuffix(".md") for page in files_of(toc) if "*" not in page]
    add_lines(archive.FOLDER / "pages.txt", pages)
    live_cells = []
    for page in pages:
        path = checkout / f"{page}.ipynb"
        for cell in code_of(json.loads(path.read_bytes())) if path.exists() else ():
            if cell.id and is_editable(page, cell):
                live_cells.append(f"{page.removeprefix('book/')} {cell.id}")
    add_lines(archive.FOLDER / "live_cells.txt", live_cells)


def record(commit: str, checkout: Path) -> None:
    """Record everything but the version, which marks the record as complete."""
    print("Saving a reader's work", flush=True)
    for name in (
        "tests/__init__.py",
        "tests/book/saved_work/record.py",
        "tests/book/saved_work/site.py",
    ):
        shutil.copy(ROOT / name, checkout / name)
    prefix = str(archive.folder_of(commit) / "saved_work")
    run_with(checkout, "-m", "tests.book.saved_work.record", prefix, cwd=checkout)
    record_lists(checkout)
    notebooks.record_second_part(commit, checkout)
    if released()[-1].release != commit:
        print("Running its chapters", flush=True)
        notebooks.record_notebooks(commit, checkout)
        notebooks.store_edition(commit, checkout)


def version_to_record(commit: str) -> str:
    """Return a commit's version, or exit if it cannot be the next release."""
    source = git("show", f"{commit}:kcm_lite/__init__.py").stdout.decode()
    (version,) = re.findall(r'^__version__ = "(.+)"', source, re.MULTILINE)
    recorded = dict(map(str.split, VERSIONS.read_text(encoding="utf-8").splitlines()[1:]))
    if version in recorded:
        sys.exit(
            f"{commit} has the version {version}, which is already recorded as "
            f"{recorded[version]}. For a new release, set the version in kcm_lite/__init__.py, "
            "and commit it first."
        )
    return str(version)


def main() -> None:
    """Run the command."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commit", help="the released commit, such as HEAD or a tag")
    name = parser.parse_args().commit
    commit = git("rev-parse", "--verify", "--short=8", f"{name}^{{commit}}").stdout.decode().strip()
    if not commit:
        sys.exit(f"COMMIT: git has no commit {name!r}. Name one, as in: make release COMMIT=HEAD")
    version = version_to_record(commit)
    if git("cat-file", "-e", f"{commit}:releases").returncode:
        sys.exit(f"{commit} is older than releases/. Record it in a checkout of that time.")
    (archive.FOLDER / f"{version}-{commit}").mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory() as checkout:
        files = git("archive", "--format=zip", commit).stdout
        zipfile.ZipFile(io.BytesIO(files)).extractall(checkout)
        record(commit, Path(checkout))
    add_lines(VERSIONS, [f"{version} {commit}"])
    print(f"Recorded {commit} as release {version}. After make export, commit all changes.")


if __name__ == "__main__":
    main()
