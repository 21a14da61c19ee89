"""Do a first run's one-time work in advance; `kcm_live_worker.mjs` imports this module.

Each function yields between its steps, so that a run does not have to wait for the remaining ones.
They run only the book's code, because the reader's may be unfinished or never return.
"""

import json
from collections.abc import Iterator
from contextlib import closing
from importlib import import_module

MANIFEST = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: app, image: "app:1"}]}
"""


def chapter(request: str) -> Iterator[None]:
    """Prepare for a request to `in_chapter.run`."""
    from kcm_book.in_pyodide.in_chapter import book
    from kcm_lite.notebook import workload
    from kcm_lite.notebook.package import loading
    from kcm_lite.sim import Sandbox

    yield
    # A run reuses the parsed and compiled statements of the cells that are not edited.
    cells, wanted = book(), json.loads(request)["cells"]
    last = max((index for index, cell in enumerate(cells) if cell.id in wanted), default=0)
    loading.load(tuple(cell for cell in cells[: last + 1] if cell.module))
    yield
    # The API server and the simulator import much of their code on first use.
    with closing(Sandbox()) as sandbox:
        for kind in ("Deployment", "Job"):
            sandbox.apply(workload(kind, "web"))
        sandbox.run_for(1)
        sandbox.get("deployments")
    yield
    for module in ("steps.recorder", "steps.picture", "exercises.mini"):
        import_module(f"kcm_lite.notebook.{module}")


def work() -> Iterator[None]:
    """Prepare for `saved_work.read`."""
    import_module("kcm_book.in_pyodide.saved_work")
    yield


def cell() -> Iterator[None]:
    """Prepare for `in_lesson.run` or `in_cell.run`."""
    import_module("kcm_book.in_pyodide.in_lesson")
    yield
    from kcm_lite.notebook import workload
    from kcm_lite.sim import Cluster

    with closing(Cluster()) as cluster:
        cluster.apply(workload("Deployment", "web"))
        cluster.run_for(5)


def manifest() -> Iterator[None]:
    """Prepare for `in_page.answer`."""
    page = import_module("kcm_book.in_pyodide.in_page")
    yield
    page.answer(json.dumps({"manifest": MANIFEST}))
