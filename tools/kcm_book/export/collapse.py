"""Collapse test rigs, plotting code, site code and solutions in JupyterLab.

JupyterLab ignores the tags that fold or remove code on the site, so this step sets each code cell's
metadata.jupyter.source_hidden to match. Exported cells stay visible, because readers edit them.
"""

import json
import sys
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from kcm_book.pages.folding import EXPORT, summary


def should_collapse(cell: dict[str, Any]) -> bool:
    """Return whether JupyterLab should hide the source of a code cell."""
    source = "".join(cell["source"])
    tags = [tag for tag in cell["metadata"].get("tags", []) if tag != "hide-output"]
    if "book-version" in tags or "repeats-answer" in tags:
        return True
    return not EXPORT.match(source) and ("remove-input" in tags or bool(summary(source, tags)))


def update(notebook: dict[str, Any]) -> list[str]:
    """Set the collapsed state of every code cell, and return the IDs of the cells that changed."""
    changed = []
    for number, cell in enumerate(notebook["cells"], 1):
        if cell["cell_type"] != "code":
            continue
        metadata, collapse = cell["metadata"], should_collapse(cell)
        state = metadata.get("jupyter", {})
        if bool(state.get("source_hidden")) == collapse:
            continue
        if collapse:
            metadata["jupyter"] = {**state, "source_hidden": True}
        else:
            del state["source_hidden"]
            if not state:
                del metadata["jupyter"]
        cell["metadata"] = dict(sorted(metadata.items()))  # the order in which Jupyter saves them
        changed.append(cell.get("id", str(number)))
    return changed


def run(notebooks: Iterable[Path], check: bool) -> int:
    """Update the notebooks. Return 1 if a check finds a difference, or 2 for an unreadable one."""
    status = 0
    for path in notebooks:
        try:
            notebook = json.loads(path.read_text(encoding="utf-8"))
            changed = update(notebook)
        except (OSError, ValueError, KeyError, TypeError) as error:
            print(f"{path}: cannot read the notebook: {error}", file=sys.stderr)
            status = 2
            continue
        if changed and check:
            cells = ", ".join(changed)
            print(f"{path}: the collapsed state of {cells} is out of date; run make export")
            status = max(status, 1)
        elif changed:
            text = json.dumps(notebook, indent=1, ensure_ascii=False) + "\n"
            temporary = path.with_name(f".{path.name}.tmp")
            temporary.write_text(text, encoding="utf-8", newline="\n")
            temporary.replace(path)
            print(f"updated {path}")
    return status
