"""A short run of each controller, which shows whether merged cells still fit together.

It asks only that each controller acts and raises no error, because a reader may have changed what
a controller does on purpose.
"""

import ast
import importlib
import io
import linecache
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager, redirect_stdout
from functools import lru_cache
from pathlib import Path

from kcm_lite.notebook import stories
from kcm_lite.notebook.package import loading
from kcm_lite.sim import Sandbox
from kcm_lite.sim.manifests.workloads import workload
from kcm_lite.workbook.cells import OPERATOR_CHAPTERS, Cell, CellError
from kcm_lite.workbook.modules import defined_names


@lru_cache(maxsize=100)
def failure(cells: tuple[Cell, ...], toolkit: Path) -> str:
    """Return the error of some exported cells, or an empty string if they pass."""
    with unnoticed():
        try:
            with loading.loaded(cells, toolkit):
                _run_manager()
                if any(cell.chapter in OPERATOR_CHAPTERS for cell in cells):
                    _run_operator()
        except (Exception, SystemExit) as error:
            return loading.describe(error)
    return ""


@contextmanager
def unnoticed() -> Iterator[None]:
    """Discard what a block prints, and let later tracebacks quote the package that is running."""
    sources = dict(linecache.cache)
    try:
        with redirect_stdout(io.StringIO()):
            yield
    finally:
        linecache.cache.update(sources)


def cannot_vouch_for(kept: Cell, book: Sequence[Cell]) -> bool:
    """Return whether a cell that lacks the book's changes matters to code that needs a socket.

    For example, an old ``Config`` passes the trial without a field that only the command reads.
    """
    if kept.module in (*loading.HTTP_SIDE, "probes"):
        return True
    needed = {
        node.attr
        for cell in book
        if cell.module in loading.HTTP_SIDE
        for node in ast.walk(ast.parse(cell.source))
        if isinstance(node, ast.Attribute)
    }
    provided = {name for cell in book if cell.id == kept.id for name in _members(cell)}
    return bool(needed & provided.difference(_members(kept)))


def _members(cell: Cell) -> Iterator[str]:
    """Yield the names of a cell's methods, fields and attributes."""
    for node in ast.walk(ast.parse(cell.source)):
        if isinstance(node, ast.ClassDef):
            for member in node.body:
                yield from defined_names(member)
        elif isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store):
            yield node.attr


def _run_manager() -> None:
    run, config = loading.namespace_of("manager")["run"], loading.current["new_config"]()
    with closing(Sandbox(lag=stories.LAG, detail=False).start(run, config)) as sandbox:
        sandbox.apply(workload("ReplicaSet", "replicaset", replicas=3))
        sandbox.apply(workload("Deployment", "deployment", replicas=2))
        sandbox.apply(workload("Job", "job", command="sleep 1"))
        sandbox.apply(workload("Job", "failing", command="exit 1", backoffLimit=1))
        stories.wait(sandbox, 10)
        apps = {pod["metadata"].get("labels", {}).get("app") for pod in sandbox.read_all("pods")}
        for name in ("replicaset", "deployment", "job"):
            if name not in apps:
                raise CellError(f"The {name} controller has created no pod after 10 seconds.")
        sandbox.scale("replicaset/replicaset", 1)
        sandbox.set_image("deployment/deployment", {"app": "app:2"})
        stories.wait(sandbox, 15)


@contextmanager
def running_operator() -> Iterator[Sandbox]:
    """Start the loaded package's operator in a sandbox that has its CRD and its example."""
    run, manifests = loading.namespace_of("manager")["run"], loading.namespace_of("manifests")
    config = importlib.import_module(f"{loading.NAME}.operator").operator_config()
    with closing(Sandbox(controllers=[], detail=False)) as sandbox:
        sandbox.ensure_namespace(config.lease["namespace"])
        sandbox.apply(manifests["CRD"])
        sandbox.apply(manifests["EXAMPLE"])
        yield sandbox.start(run, config)


def _run_operator() -> None:
    with running_operator() as sandbox:
        stories.wait(sandbox, 10)
        if all(sent.method == "GET" or "/leases" in sent.path for sent in sandbox.requests):
            raise CellError("The operator has written nothing for its example after 10 seconds.")
