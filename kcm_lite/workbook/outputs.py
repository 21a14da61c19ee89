"""Remove a notebook's saved outputs, which are most of its size, for a download."""

import json
from typing import Any


def without_outputs(notebook: dict[str, Any]) -> dict[str, Any]:
    """Return a notebook as it was before any cell ran."""
    cleared: dict[str, Any] = {"outputs": [], "execution_count": None}
    cells = [cell | cleared if cell["cell_type"] == "code" else cell for cell in notebook["cells"]]
    metadata = dict(notebook.get("metadata", {}))
    metadata.pop("widgets", None)
    return notebook | {"cells": cells, "metadata": metadata}


def file_without_outputs(content: bytes) -> bytes:
    """Return a notebook's file without outputs. A damaged one is left for its reader to report."""
    try:
        notebook = without_outputs(json.loads(content))
        text = json.dumps(notebook, indent=1, ensure_ascii=False)
        return f"{text}\n".encode(errors="backslashreplace")  # for half of a surrogate pair
    except ValueError, KeyError, TypeError, AttributeError:
        return content
