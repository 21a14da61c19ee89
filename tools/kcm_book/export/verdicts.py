"""Find the saved outputs in which the book's own code fails a check."""

import json
from collections.abc import Iterator
from pathlib import Path

from kcm_lite.workbook.cells import tags_of

FAILED = "✗ Not correct"


def failures(path: Path) -> Iterator[str]:
    """Yield a warning for each such cell. An exercise fails until a reader solves it."""
    for cell in json.loads(path.read_bytes())["cells"]:
        shown = (output.get("data", {}).get("text/plain", "") for output in cell.get("outputs", ()))
        if FAILED in map("".join, shown) and "exercise" not in tags_of(cell):
            yield (
                f"Warning: {path}#{cell.get('id')}: a check fails, so readers will see "
                '"Not correct". The cell\'s output explains why. Correct the code, or change the '
                "check to match it; see 'Blanks, rules and exercises' in AUTHORING.md."
            )
