"""The table of moved paths, as Python and the site apply it to a reader's code."""

import ast
import json
import pkgutil
import subprocess

import pytest

from kcm_lite.workbook.cells import code_of
from kcm_lite.workbook.moves import PATHS, migrated, with_new_paths
from tests.compat.second_part import BEFORE_THE_MOVES, unpack
from tests.support.programs import require
from tests.support.tools import ROOT

SLICE = "kcm_lite.controllers.endpointslice"
CHANGED = {
    "from kcm_lite.api._codec.serial import (\n    convert,  # (why)\n)": (
        "from kcm_lite.api.codec.serial import (\n    convert,  # (why)\n)"
    ),
    "from kcm_lite.client._log import *": "from kcm_lite.client.log import *",
    "from kcm_lite.api._objects import conditions as _c": (
        "from kcm_lite.api.objects import conditions as _c"
    ),
    "from kcm_lite.reconcile._sync import owners, retry": (
        "from kcm_lite.reconcile import owners, retry"
    ),
    "from kcm_lite.client import _labels  # mine": (
        "from kcm_lite.client import labelindex as _labels  # mine"
    ),
    "def f():\n    from kcm_lite.api import core, \\\n _volumematching as größe": (
        "def f():\n    from kcm_lite.api import core\n"
        "    from kcm_lite.api.scheduling import volumes as größe"
    ),
    "if True: from kcm_lite.api import core, _volumematching; x = 1": (
        "if True: from kcm_lite.api import core; "
        "from kcm_lite.api.scheduling import volumes as _volumematching; x = 1"
    ),
    f"from {SLICE}.types import (\n    EndpointSliceController,  # a, b\n    AGENT,\n)": (
        f"from {SLICE}.state import (  # a, b\n    EndpointSliceController\n)\n"
        f"from {SLICE}.types import AGENT"
    ),
    f"from {SLICE}.types import EndpointSliceController": (
        f"from {SLICE}.state import EndpointSliceController"
    ),
    "import kcm_lite.client._log, kcm_lite.api._kinds as k\nkcm_lite.client._log.log_sync": (
        "import kcm_lite.client.log, kcm_lite.api.kinds as k\nkcm_lite.client.log.log_sync"
    ),
    "# | export api._volumematching\nx = 1": "# | export api.scheduling.volumes\nx = 1",
    "lambda: compare_edit(f, 'api._volumematching', 'a b', \"c\")": (
        "lambda: compare_edit(f, 'api.scheduling.volumes', 'a b', \"c\")"
    ),
    "lambda m='_volume.binder _nodettl': f'kcm_lite.controllers.{m}'": (
        "lambda m='volume.binder nodettl': f'kcm_lite.controllers.{m}'"
    ),
}
UNCHANGED = [
    "manager._context = getattr(x, 'client._log')",
    "from my_kcm_lite.client._log import x\nmine.kcm_lite.client._log",
    "from kcm_lite.client._logs import x",
    f"from {SLICE}.packing import  identity ,Planner",
    "from kcm_lite.api import (core,",
    "from kcm_lite.api import ()",
    "compare_edit(f, 'reconcile.slowstart', '2 * size', '_volume')",
]


def notebook_of(*sources):
    return {"cells": [{"cell_type": "code", "source": source} for source in sources]}


@pytest.mark.parametrize(
    "code",
    [
        "print('é', report(x).OLD, found.OLD, whole, found.wholesome)",
        "f'{found.OLD:.{x.OLD}f} s.whole {{a.whole}} {y}whole.{z}.whole'",
        "image = 'shop:1.0.whole'  # a.whole\r\n(found\r\n  .OLD)",
        "'''\na.whole\n'''.OLD",
        "%time found.OLD\n!ls $HOME\nfound.OLD?",
        "!echo it's\n(a\n  != found.OLD)",
        "found.OLD\nprint('unfinished.whole",
    ],
)
def test_fields_are_renamed_only_in_the_code_of_the_books_cells(code):
    old, new = code.replace("OLD", "whole"), code.replace("OLD", "converged_at")
    notebook = notebook_of("from kcm_lite.viz.faults import healing", old, old)
    notebook["cells"][1]["id"] = "a8dc53fb"
    assert [cell["source"] for cell in migrated(notebook)["cells"][1:]] == [new, old]


def stored_cells(folder):
    paths = sorted(unpack(BEFORE_THE_MOVES, folder).rglob("*.ipynb"))
    return [cell.source for path in paths for cell in code_of(json.loads(path.read_bytes()))]


@pytest.mark.parametrize(("old", "new"), CHANGED.items())
def test_each_form_is_rewritten_once(old, new):
    assert with_new_paths(old) == with_new_paths(new) == new
    exec(new, {})


@pytest.mark.parametrize("source", UNCHANGED)
def test_other_text_stays(source):
    assert with_new_paths(source) == source


@pytest.mark.slow
def test_the_table_and_the_stored_imports_lead_to_existing_names(tmp_path):
    for path in PATHS.values():
        pkgutil.resolve_name(f"kcm_lite.{path}")
    trees = [ast.parse(with_new_paths(source)) for source in stored_cells(tmp_path)]
    imports = [n for tree in trees for n in ast.walk(tree) if isinstance(n, ast.ImportFrom)]
    ours = {ast.unparse(node) for node in imports if node.module.startswith("kcm_lite")}
    assert len(ours) > 300
    for statement in ours:
        exec(statement, {})


@pytest.mark.slow
def test_the_current_book_needs_no_migration():
    for path in [*ROOT.glob("book/*.ipynb"), *ROOT.glob("book/*/*.ipynb")]:
        notebook = json.loads(path.read_bytes())
        assert migrated(notebook) == notebook, path


@pytest.mark.slow
def test_the_site_rewrites_as_python_does(tmp_path):
    sources = [*CHANGED, *CHANGED.values(), *UNCHANGED, *stored_cells(tmp_path)]
    script = f"""
        import {{ readFileSync }} from "node:fs";
        import {{ withNewPaths }} from "{(ROOT / "tools/kcm_book/web/work/moves.mjs").as_uri()}";
        console.log(JSON.stringify(JSON.parse(readFileSync(0, "utf-8")).map(withNewPaths)));
    """
    command = [require("node"), "--input-type=module", "-e", script]
    output = subprocess.check_output(command, input=json.dumps(sources).encode())
    assert json.loads(output) == list(map(with_new_paths, sources))


def test_a_cell_with_a_syntax_error_gets_the_new_paths():
    result = migrated(notebook_of("#| export api._volumematching\ndef ("))
    assert result == notebook_of("#| export api.scheduling.volumes\ndef (")
