"""Find the files in ``releases/``, which the site, the export and the tests all read."""

from pathlib import Path

from kcm_book.generated import ROOT

FOLDER = ROOT / "releases"


def folder_of(commit: str) -> Path:
    """Return a release's folder, whose name is its version and its commit."""
    for folder in FOLDER.glob(f"*-{commit}"):
        return folder
    raise FileNotFoundError(f"{FOLDER} has no folder for the release {commit}")


def notebooks_of(commit: str) -> Path:
    """Return the ZIP file with a release's first part."""
    return folder_of(commit) / "first_part.zip"


def second_part_of(commit: str) -> Path:
    """Return the ZIP file with a release's other notebooks, which exists from 0.15.3 on."""
    return folder_of(commit) / "second_part.zip"
