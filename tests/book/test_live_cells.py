"""Every live cell runs by itself in the site's runtime, without pandas, Plotly and ipywidgets."""

import json
import re
import subprocess
import sys

import pytest

from tests.notebook.support import NOTEBOOKS, ROOT, is_exported, read, tagged

pytestmark = pytest.mark.slow

# Another process, because this one has already imported those libraries.
RUN = """
import asyncio, json, sys
import in_cell

sys.modules.update(dict.fromkeys(in_cell.NEEDS_KERNEL))
failures = {}
for name, source in json.load(sys.stdin).items():
    items = []
    if not asyncio.run(in_cell.run(source, "", items.append)):
        failures[name] = json.loads(items[-1])["traceback"]
print(json.dumps(failures))
"""
TABLE = "from kcm_lite import Cluster, to_pandas; to_pandas(Cluster(), 'pods')"


def test_every_live_cell_is_self_contained():
    cells = {
        f"{page}#{cell.id}": cell.source
        for page in NOTEBOOKS
        for cell in tagged(read(page), "live")
        if not is_exported(cell)
    }
    assert len(cells) > 20
    output = subprocess.check_output(
        [sys.executable, "-c", RUN],
        input=json.dumps(cells | {"planted": "import pandas", "table": TABLE}),
        cwd=ROOT / "_ext/kcm_book/browser",
        text=True,
    )
    failures = json.loads(output)
    assert "pandas does not run in this page" in failures.pop("planted")
    assert re.fullmatch("to_pandas needs Jupyter.*\n", failures.pop("table"))
    assert failures == {}
