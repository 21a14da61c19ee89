"""Live edits leave the real package in the state that importing the edited files would give."""

import ast
import json
import os
import shutil
import subprocess
import sys

import pytest

from tests.support.notebooks import ROOT

pytestmark = pytest.mark.slow

SNAPSHOTS = r"""
import inspect, json, re, sys
from importlib import import_module
from pathlib import Path
from kcm_lite.notebook.live import SESSION

paths = [p for p in sorted(Path("kcm_lite").rglob("*.py")) if not p.name.startswith("__")]
skipped = {"notebook", "viz", "testing", "util", "workbook"}
modules = [import_module(".".join(p.with_suffix("").parts)) for p in paths if p.parts[1] not in skipped]

def describe(value):
    if inspect.isclass(value) and value.__module__.startswith("kcm_lite"):
        members = [(k, v) for k, v in vars(value).items() if k != "__firstlineno__"]
        simple = {k: describe(v) for k, v in members if inspect.isfunction(v) or type(v) in (int, float)}
        return repr([sorted(simple.items()), getattr(value, "__struct_defaults__", None)])
    if inspect.isfunction(value):
        value = value.__defaults__, value.__kwdefaults__
    if isinstance(value, set | frozenset):
        value = sorted(map(repr, value))
    return "" if inspect.ismodule(value) or isinstance(value, Path) else repr(value)

def stable(text):
    # Classes hash by their address, so the order of a set of them differs between processes.
    text = re.sub(r"frozenset\({(.*?)}\)", lambda found: repr(sorted(found[1].split(", "))), text)
    return re.sub("0x[0-9a-f]+", "", text)

def snapshot():
    return {
        f"{module.__name__}.{name}": stable(describe(value))
        for module in modules
        for name, value in vars(module).items()
        if not name.startswith("__") and name != "CACHES"  # these are keyed by address
    }

states = [snapshot()]
for cell in json.load(sys.stdin):
    SESSION.run_cell(cell, "<cell>", {})
states.append(snapshot())
SESSION.restore()
print(json.dumps([*states, snapshot()]))
"""  # noqa: E501


class ChangeConstants(ast.NodeTransformer):
    """Changes every number and boolean in constants and field defaults."""

    def visit_Constant(self, node):
        if isinstance(node.value, bool):
            return ast.Constant(not node.value)
        return ast.Constant(node.value * 2) if isinstance(node.value, int | float) else node

    def keep(self, node):
        return node

    visit_FunctionDef = visit_AsyncFunctionDef = visit_keyword = visit_Subscript = keep


def snapshots(root, cells):
    result = subprocess.run(
        [sys.executable, "-c", SNAPSHOTS],
        input=json.dumps(cells),
        cwd=root,
        env=os.environ | {"PYTHONHASHSEED": "0"},
        capture_output=True,
        text=True,
    )
    assert result.returncode == 0, result.stderr
    return json.loads(result.stdout)


def differences(one, other):
    return {name: (one[name], other[name]) for name in one if one[name] != other[name]}


@pytest.mark.full
def test_editing_every_constant_live_equals_editing_the_files(tmp_path):
    shutil.copytree(ROOT / "kcm_lite", tmp_path / "kcm_lite")
    cells = []
    for path in sorted((tmp_path / "kcm_lite").rglob("*.py")):
        source = path.read_text(encoding="utf-8")
        if source.startswith("# Generated from book/kubernetes/"):  # mini is rebuilt, not patched
            edited = ast.unparse(ChangeConstants().visit(ast.parse(source)))
            path.write_text(edited, encoding="utf-8")
            module = ".".join(path.relative_to(tmp_path / "kcm_lite").with_suffix("").parts)
            cells.append(f"#| export {module}\n{edited}")

    shipped, live, restored = snapshots(ROOT, cells)
    imported = snapshots(tmp_path, [])[0]
    assert len(differences(shipped, imported)) > 100
    assert differences(live, imported) == {}
    assert differences(restored, shipped) == {}
