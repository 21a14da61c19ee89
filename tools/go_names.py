"""Check the table of Go names against a checkout of the Kubernetes release that it describes.

    python tools/go_names.py KUBERNETES_CHECKOUT

Each function must be in its file, each name of an earlier release must be gone, and each caller
must reach the function. The last check reads names, not types, so the recordings in
``tests/data/calls`` are the stronger evidence for the calls that they contain.

The functions are extracted by the JavaScript of "Show the Go", so the first check also tests that.
If the table agrees, their line numbers are written to ``go_lines.json``, for the book's links.
The stored ones are from OpenShift's copy, without the lines that it adds to the startup code.
"""

import argparse
import json
import re
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from kcm_book.assets import node
from kcm_lite.notebook.calls.names import RELEASE, ROOT_CALLERS, GoFunction, go_functions

LINES = Path(__file__).parents[1] / "kcm_lite/notebook/calls/go_lines.json"

FIELD = re.compile(r"^\t\w+\.(?P<field>\w+) = \w+\.(?P<method>\w+)$", re.MULTILINE)
"""Matches a constructor's ``dc.enqueueDeployment = dc.enqueue``, which tests can replace."""
CALL = re.compile(r"(\w+)\(")
COMMENT = re.compile(r"(?:^|\s)//.*")

CALLS_FUNCTION_VALUES = {"ControllerDescriptor.BuildController", "slowStartBatch"}
"""Their callees are arguments or fields, so their source does not name them."""
RUNS_CLOSURES_OF = {
    "leaderElectAndRun": ["Run"],
    "BaseControllerRefManager.ClaimObject": [
        "PodControllerRefManager.ClaimPods",
        "ReplicaSetControllerRefManager.ClaimReplicaSets",
    ],
}
"""These functions call closures, whose code is in the functions that define them."""


def extract(paths: Sequence[Path]) -> list[dict[str, dict[str, Any]]]:
    """Return each file's functions, each with its ``first`` and ``last`` line and ``source``."""
    arguments = [str(path) for path in (Path(__file__).with_name("go_functions.mjs"), *paths)]
    result = node.run("node", *arguments)
    if result.returncode:
        sys.exit(result.stderr)
    return list(json.loads(result.stdout))


class Checkout:
    """The functions in the folders of some Go files."""

    def __init__(self, root: Path, files: Sequence[str]) -> None:
        self.bodies: dict[tuple[str, str], str] = {}  # by file and full name
        self._fields: dict[tuple[Path, str], str] = {}  # by folder and name
        paths = [
            path
            for folder in sorted({(root / file).parent for file in files})
            for path in sorted(folder.glob("*.go"))
            if not path.name.endswith("_test.go")
        ]
        for path, functions in zip(paths, extract(paths), strict=True):
            for name, function in functions.items():
                self._add(path.relative_to(root), name, function["source"])

    def _add(self, file: Path, name: str, source: str) -> None:
        _, _, body = COMMENT.sub("", source).partition("{")
        self.bodies[file.as_posix(), name] = body
        for match in FIELD.finditer(body):
            self._fields[file.parent, match["field"]] = match["method"]

    def reaches(self, file: str, caller: str, callee: GoFunction) -> bool:
        """Return whether a function calls another, through functions of their two packages."""
        folder = Path(file).parent
        folders = {folder, Path(callee.file).parent}
        unvisited = {key for key in self.bodies if Path(key[0]).parent in folders}
        pending = [(file, caller)]
        while pending:
            body = self.bodies.get(pending.pop(), "")
            called = {self._fields.get((folder, name), name) for name in CALL.findall(body)}
            if callee.name in called:
                return True
            found = {key for key in unvisited if key[1].rpartition(".")[2] in called}
            unvisited -= found
            pending += found
        return False


def problems(root: Path, rows: Sequence[GoFunction]) -> Iterator[str]:
    """Yield a sentence for each statement of the table that the checkout contradicts."""
    checkout = Checkout(root, [row.file for row in rows if row.file])
    files = {row.full_name: row.file for row in rows}
    for row in rows:
        if not row.file:
            for file, name in checkout.bodies:
                if name == row.full_name:
                    yield f"{name} is listed as gone, but {file} has it"
        elif (row.file, row.full_name) not in checkout.bodies:
            yield f"{row.file} has no function {row.full_name}"
        for caller in row.callers:
            if caller in ROOT_CALLERS or caller in CALLS_FUNCTION_VALUES:
                continue
            sources = [caller, *RUNS_CLOSURES_OF.get(caller, ())]
            if not any(checkout.reaches(files[name], name, row) for name in sources):
                yield f"{caller} does not call {row.full_name}"


def anchors(root: Path, rows: Sequence[GoFunction]) -> dict[str, dict[str, str]]:
    """Return the anchor of each function's lines on GitHub, by file and full name."""
    files = sorted({row.file for row in rows if row.file})
    return {
        file: {
            row.full_name: "L{first}-L{last}".format_map(functions[row.full_name])
            for row in rows
            if row.file == file
        }
        for file, functions in zip(files, extract([root / file for file in files]), strict=True)
    }


def main(argv: list[str] | None = None) -> int:
    """Run the command. Return 1 if the table and the checkout disagree."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter
    )
    parser.add_argument("checkout", type=Path, help=f"the root folder of Kubernetes {RELEASE}")
    root = parser.parse_args(argv).checkout
    if not (root / "pkg" / "controller").is_dir():
        parser.error(f"{root} has no pkg/controller; pass the root of a Kubernetes checkout")
    found = list(problems(root, go_functions()))
    print("\n".join(found) or f"All {len(go_functions())} rows agree with {root}.")
    if found:
        return 1
    LINES.write_text(json.dumps(anchors(root, go_functions()), indent=1) + "\n", encoding="utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main())
