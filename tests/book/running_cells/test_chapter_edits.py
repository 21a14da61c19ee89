"""A reader's edit to a chapter changes what the chapter shows and what a cluster does."""

import re
from functools import cache

import nbformat
import pytest
from nbformat.v4 import new_code_cell

from kcm_lite.notebook.live import SESSION
from kcm_lite.sim.cluster import Cluster
from kcm_lite.trace import ApiWrite
from tests.support.notebooks import (
    MAIN_CHAPTERS,
    NOTEBOOKS,
    ROOT,
    execute,
    exported_cell,
    lesson,
    printed,
    read,
    suggested_edit,
    tagged,
)
from tests.support.trials import chosen

pytestmark = pytest.mark.slow

CHAPTERS = {name: read(name) for name in NOTEBOOKS}


def results(cell):
    """Return what a cell printed and plotted. Widgets are left out, because their IDs differ."""
    bundles = [output.get("data", {}) for output in cell.get("outputs", ())]
    figures = (bundle.get("application/vnd.plotly.v1+json") for bundle in bundles)
    return printed(cell), [*filter(None, figures)]  # a kernel splits printed text at random


def plotted_lines(cell):
    (figure,) = results(cell)[1]
    return {line["name"]: (line["x"], line["y"]) for line in figure["data"]}


INVITING = [*MAIN_CHAPTERS, "kubernetes/12_job_policies"]


@pytest.mark.parametrize("chapter", chosen(INVITING, usual=["kubernetes/09_replicaset_in_depth"]))
def test_the_invited_edit_changes_the_chapter(chapter):
    shipped, edited = execute(read(chapter)), read(chapter)
    (experiment,) = tagged(edited, "experiment")
    module, old, new = suggested_edit(experiment)
    cell = exported_cell(edited, module, old)
    assert "live" in cell.metadata.tags and cell in lesson(edited)
    cell.source = cell.source.replace(old, new)
    execute(edited)

    assert not any(c.outputs for c in shipped.cells if c.source.startswith("#| export"))
    assert "now uses your version" in " ".join(printed(cell).split())
    assert "No effect" not in printed(cell)
    preview, lines = plotted_lines(*tagged(shipped, "experiment")), plotted_lines(experiment)
    assert lines["shipped code"] == preview["shipped code"]
    assert lines["your edit"] == preview["suggested edit"] != lines["shipped code"]
    pairs = zip(shipped.cells, edited.cells, strict=True)
    changed = {after.id for before, after in pairs if results(before) != results(after)}
    assert changed >= {cell.id, experiment.id}
    # That chapter's other stall outlasts both the book's timeout and the suggested one.
    if chapter != "kubernetes/17_expectations_in_depth":
        assert changed - {cell.id, experiment.id}


@pytest.mark.parametrize("chapter", chosen(MAIN_CHAPTERS, usual=[MAIN_CHAPTERS[1]]))
def test_an_example_gives_the_same_result_after_run_all(chapter):
    notebook = read(chapter)
    code = [cell for cell in notebook.cells if cell.cell_type == "code"]
    examples = [cell for cell in code if not cell.source.startswith("#|")]
    again = [new_code_cell(cell.source) for cell in examples]
    notebook.cells += reversed(again)  # so that none can rely on the one above it
    execute(notebook, cwd=ROOT / "book/kubernetes")
    for first, second in zip(examples, again, strict=True):
        assert results(second) == results(first), first.id


WORKLOADS = """
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 2
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: c, image: "app:1", resources: {requests: {cpu: 500m}}}]}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: db}
spec: {scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: db}, maxReplicas: 5}
---
apiVersion: v1
kind: Service
metadata: {name: db}
spec: {selector: {app: db}, ports: [{port: 80}]}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent}
spec:
  selector: {matchLabels: {app: agent}}
  template:
    metadata: {labels: {app: agent}}
    spec: {containers: [{name: c, image: "app:1"}]}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: report}
spec:
  schedule: "* * * * *"
  jobTemplate:
    spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: "app:1"}]}}}
"""


def api_writes():
    """Run a scale-up, two rolling updates, a manager outage and a network partition."""
    cluster = Cluster(nodes=2, load=[{"target": "statefulset/db", "metric": "cpu", "total": 1.5}])
    cluster.apply(WORKLOADS)
    cluster.run_until(40)
    for workload in ("sts/db", "ds/agent"):
        cluster.set_image(workload, {"c": "app:2"})
    cluster.run_until(55)
    cluster.manager.kill()
    cluster.run_until(130)
    cluster.manager.start()
    for node in ("node-1", "node-2"):
        cluster.kubelets.fall_silent(node)
    cluster.run_until(200)
    cluster.close()
    return [(w.t, w.verb, w.resource, w.name, w.new) for w in cluster.trace.of(ApiWrite)]


shipped_api_writes = cache(api_writes)

# Each of these chapters invites an edit to one of its modules. These edits cover the other ones.
OTHER_EDITS = {
    "kubernetes/21_statefulset_daemonset": [
        ("controllers.statefulset.identity", "return 0 if", "return 1 if"),
        ("controllers.daemonset.placement", "if not matches_node", "if matches_node"),
        ("controllers.daemonset.rolling", "limit - unavailable", "2 - unavailable"),
    ],
    "kubernetes/22_cronjob": [("controllers.cronjob.schedule", "milliseconds=100", "seconds=5")],
    "kubernetes/23_autoscaling": [
        ("controllers.horizontalpodautoscaler.calculator", "used * 100", "used * 50")
    ],
    "kubernetes/24_when_a_node_dies": [
        ("controllers.nodelifecycle.health", "probe + grace\n", "probe + 2 * grace\n")
    ],
    "kubernetes/25_endpoints": [
        ("controllers.endpointslice.slices", "if candidates and", "if False and")
    ],
}


@pytest.mark.parametrize(
    ("chapter", "module", "old", "new"),
    [
        pytest.param(chapter, *edit, id=edit[0], marks=[pytest.mark.full] if edit in edits else [])
        for chapter, edits in OTHER_EDITS.items()
        for edit in [suggested_edit(*tagged(CHAPTERS[chapter], "experiment")), *edits]
    ],
)
def test_an_edit_to_an_exported_cell_changes_a_cluster(chapter, module, old, new):
    shipped = shipped_api_writes()
    cell = exported_cell(CHAPTERS[chapter], module, old)
    try:
        SESSION.run_cell(cell.source.replace(old, new), "<cell>", {})
        assert api_writes() != shipped
    finally:
        SESSION.restore()


def test_without_an_edit_the_cluster_makes_the_same_writes():
    assert api_writes() == shipped_api_writes()


def test_errors_isolation_and_restore_in_a_kernel():
    export = "#| export reconcile.slowstart\n"
    show = "from kcm_lite.reconcile import slowstart as s; print(s.SLOW_START_INITIAL_BATCH_SIZE)"
    steps = [
        ("from kcm_lite.notebook import *\n%colors nocolor", "^$"),
        (export + "SLOW_START_INITIAL_BATCH_SIZE = 2", "^$"),
        (show, "^1$"),
        ("enable_live_cells(); enable_live_cells()", "^$"),
        (export + "SLOW_START_INITIAL_BATCH_SIZE = 3", "now uses your version"),
        (export + "SLOW_START_INITIAL_BATCH_SIZE = (", "not applied"),
        (export + "SLOW_START_INITIAL_BATCH_SIZE = 4\nX = 1 / 0", r"In\[7\], line 3.*not applied"),
        ("\n" + export + "SLOW_START_INITIAL_BATCH_SIZE = 5", "must start with"),
        (show, "^3$"),
        (f"import sys\n!{{sys.executable}} -c {show!r}", r"^1\s*$"),
        (export + "def broken():\n    return 1 / 0", "No effect yet"),
        ("s.broken()", r"In\[11\], line 3, in broken.*return 1 / 0"),
        ("restore()", "Restored kcm_lite.reconcile.slowstart"),
        (show, "^1$"),
    ]
    notebook = nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(s) for s, _ in steps])
    execute(notebook, allow_errors=True)
    for cell, (source, expected) in zip(notebook.cells, steps, strict=True):
        tracebacks = [line for output in cell.outputs for line in output.get("traceback", ())]
        text = re.sub(r"\x1b\[[\d;]*m", "", printed(cell) + "\n".join(tracebacks))
        assert re.search(expected, text, re.DOTALL), (source, text)
        assert "_live.py" not in text


def test_a_run_records_a_widgets_output_without_sending_it_to_the_kernel():
    """Such a message can make the client miss the cell's reply, and wait forever."""
    cells = "from ipywidgets import Output\nout = Output()\nwith out: print('shown')", "out.outputs"
    notebook = nbformat.v4.new_notebook(cells=[*map(nbformat.v4.new_code_cell, cells)])
    execute(notebook)
    assert "'text': 'shown" in str(notebook.metadata.widgets)
    assert notebook.cells[1].outputs[0].data["text/plain"] == "()"
