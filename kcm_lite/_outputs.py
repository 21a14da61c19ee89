"""Remove a notebook's saved outputs, which are most of its size, for a wheel.

``setup.py`` runs this file before any dependency is installed.
"""

import json


def without_outputs(content: bytes) -> bytes:
    """Return a notebook's file without outputs. A damaged one is left for its reader to report."""
    try:
        notebook = json.loads(content)
        notebook["metadata"].pop("widgets", None)
        for cell in notebook["cells"]:
            if cell["cell_type"] == "code":
                cell.update(outputs=[], execution_count=None)
        return f"{json.dumps(notebook, indent=1, ensure_ascii=False)}\n".encode()
    except (ValueError, KeyError, TypeError, AttributeError):
        return content
