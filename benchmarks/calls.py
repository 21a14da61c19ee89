"""Measure what ``follow_calls`` adds to a rollout of ten replicas, in a Jupyter kernel."""

import json
import sys

import nbformat
from nbclient import NotebookClient

TARGET = 2.0  # CPU seconds

SETUP = """
import json, time
from contextlib import nullcontext
from kcm_lite.notebook import follow_calls, workload
from kcm_lite.sim import Cluster

def rollout(block):
    cluster = Cluster()
    cluster.apply(workload("Deployment", "web", replicas=10))
    cluster.run_for(10)
    started = time.process_time()
    with block(cluster) as calls:
        cluster.set_image("deployment/web", {"app": "app:2"})
        cluster.run_for(30)
    assert cluster.object("deployment/web").status.updated_replicas == 10
    return time.process_time() - started, len(calls.rows) if calls else 0
"""
# The first recording in a kernel also imports the recorder and reads the table of Go names.
MEASURE = """
plain, _ = min(rollout(lambda cluster: nullcontext()) for _ in range(3))
first, calls = rollout(follow_calls)
later, _ = min(rollout(follow_calls) for _ in range(3))
print(json.dumps([plain, first, later, calls]))
"""


def main() -> int:
    cells = [nbformat.v4.new_code_cell(source) for source in (SETUP, MEASURE)]
    notebook = NotebookClient(nbformat.v4.new_notebook(cells=cells)).execute()
    *trees, printed = notebook.cells[-1].outputs
    plain, first, later, calls = json.loads(printed.text)
    size = len(trees[0].data["text/html"]) / 1000
    print(f"without recording: {plain:.3f} CPU seconds")
    print(f"recording and drawing {calls} calls ({size:.0f} kB of HTML):")
    print(f"  the first time: {first:.3f} CPU seconds, {first / plain:.0f} times as long")
    print(f"  later:          {later:.3f} CPU seconds, {later / plain:.0f} times as long")
    print(f"target: {TARGET:g} CPU seconds, {'met' if first <= TARGET else 'missed'}")
    return 0 if first <= TARGET else 1


if __name__ == "__main__":
    sys.exit(main())
