"""Run cells as the site does, under CPython."""

import asyncio
import json

from kcm_book.in_pyodide import in_chapter


def run(*cells, settings=None, old=None, **drafts):
    """Return the items of a run's output, joined by key."""
    items = []
    asked = {"cells": cells, "drafts": drafts, "settings": settings or {}} | (old or {})
    request = json.dumps(asked)
    finished = asyncio.run(in_chapter.run(request, lambda item: items.append(json.loads(item))))
    output = {key: value for item in items for key, value in item.items()}
    files = [item for item in items if "file" in item]
    if files:  # the simulator's wheel follows the reader's
        output |= files[0] | {"files": [item["file"] for item in files]}
    assert finished == ("traceback" not in output)
    return output | {"text": "".join(item.get("text", "") for item in items)}
