"""What people keep of a released state: scenario files, and what ``--json`` wrote.

python -m tests.compat.released_files releases/files.json.gz
"""

import contextlib
import gzip
import io
import json
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from kcm_lite.cli import main

ROOT = Path(__file__).parents[2]
WRITTEN = (
    "examples/deployment.yaml --set-image registry.example/shop:2",
    "examples/job.yaml --fail 30% --duration 20s..40s",
    "examples/lost-pod.yaml",
    "examples/web.yaml",
)
"""Inputs whose ``--json`` output is kept, by its form."""


def form_of(value: Any, path: str = "") -> Iterator[str]:
    """Yield every path of plain data with the type that stands there; objects' own fields aside."""
    if isinstance(value, dict) and not path.startswith(("objects", "not_simulated")):
        for key, item in value.items():
            yield from form_of(item, f"{path}.{key}" if path else key)
    elif isinstance(value, list):
        yield f"{path}: list"
        for item in value:
            yield from form_of(item, f"{path}[]")
    else:
        yield f"{path}: {type(value).__name__}"


def written(arguments: str) -> dict[str, Any]:
    """Return what ``simulate --json`` writes."""
    with tempfile.TemporaryDirectory() as folder, contextlib.redirect_stdout(io.StringIO()):
        path = Path(folder, "run.json")
        assert main(["simulate", *arguments.split(), "--json", str(path)]) == 0
        data: dict[str, Any] = json.loads(path.read_text("utf-8"))
    return data


def record() -> dict[str, Any]:
    """Return all of it."""
    scenarios = [*ROOT.glob("book/cases/*.yaml"), *ROOT.glob("examples/*.yaml")]
    return {
        "scenarios": {str(p.relative_to(ROOT)): p.read_text("utf-8") for p in sorted(scenarios)},
        "json": {text: sorted(set(form_of(written(text)))) for text in WRITTEN},
    }


if __name__ == "__main__":
    text = json.dumps(record(), separators=(",", ":"), sort_keys=True, ensure_ascii=False)
    Path(sys.argv[1]).write_bytes(gzip.compress(text.encode(), mtime=0))
