"""The rules of the package's layout that the import contracts cannot express."""

import ast
import re
from graphlib import TopologicalSorter

import grimp
import pytest

from tests.support.modules import source_modules
from tests.support.tools import ROOT

MODULES = set(source_modules())


def test_no_path_starts_with_an_underscore():
    paths = [path.relative_to(ROOT) for path in ROOT.glob("kcm_lite/**/*")]
    assert len(paths) > len(MODULES)
    assert [path for path in paths if re.match("_[^_]", path.name) and path.suffix != ".pyc"] == []


def test_no_modules_import_each_other_in_a_cycle():
    """Imports for types and inside functions count too. The root and mini only list lazy names."""
    graph = grimp.build_graph("kcm_lite", cache_dir=None)
    modules = graph.find_descendants("kcm_lite") - {"kcm_lite.mini"}
    imports = {name: graph.find_modules_directly_imported_by(name) & modules for name in modules}
    assert any(imports.values())
    TopologicalSorter(imports).prepare()


def test_no_module_has_the_name_of_something_else_in_its_package():
    """Importing ``cli/warnings.py`` would replace the standard module in ``cli/__init__.py``."""
    for path in ROOT.glob("kcm_lite/**/__init__.py"):
        package = ".".join(path.parent.relative_to(ROOT).parts)
        names = set()
        for node in ast.parse(path.read_text(encoding="utf-8")).body:
            if isinstance(node, ast.FunctionDef | ast.ClassDef):
                names.add(node.name)
            elif getattr(node, "module", None) != package:
                names.update(alias.asname or alias.name for alias in getattr(node, "names", ()))
        assert {f"{package}.{name}" for name in names} & MODULES == set()


def borrowed_private_names(source):
    """Return the underscore names that a module takes from the package's other modules."""
    found, modules = [], {}
    nodes = list(ast.walk(ast.parse(source)))
    for node in nodes:
        if isinstance(node, ast.ImportFrom) and (node.module or "").startswith("kcm_lite"):
            for alias in node.names:
                if (path := f"{node.module}.{alias.name}") in MODULES:
                    modules[alias.asname or alias.name] = path
                else:
                    found.append(path)
    for node in nodes:
        if isinstance(node, ast.Attribute) and getattr(node.value, "id", None) in modules:
            found.append(f"{modules[node.value.id]}.{node.attr}")
    return [path for path in found if re.search(r"\._[A-Za-z]\w*$", path)]


@pytest.mark.slow
def test_no_module_uses_the_underscore_name_of_another():
    found = {
        str(path.relative_to(ROOT)): names
        for path in sorted(ROOT.glob("kcm_lite/**/*.py"))
        if (names := borrowed_private_names(path.read_text(encoding="utf-8")))
    }
    assert found == {}, "drop the underscore from each name that another module uses"


def test_an_underscore_name_is_noticed():
    source = """
from kcm_lite import __version__, trace as records
from kcm_lite.clock import _hidden
records._secret, records.Trace
"""
    assert borrowed_private_names(source) == ["kcm_lite.clock._hidden", "kcm_lite.trace._secret"]


def test_the_tree_in_the_architecture_shows_what_exists():
    tree = (ROOT / "ARCHITECTURE.md").read_text(encoding="utf-8").split("```text\n")[1]
    listed, parent = set(), ""
    for line in tree.partition("```")[0].splitlines():
        name = line.split()[0].rstrip("/").removesuffix(".py")
        parent = parent if line.startswith(" ") else name
        listed.add(f"kcm_lite.{parent}.{name}" if line.startswith(" ") else f"kcm_lite.{name}")
    assert listed - MODULES == {"kcm_lite.workbook.data", "kcm_lite.notebook.template"}  # not code
    folders = [*ROOT.glob("kcm_lite/*/__init__.py"), *ROOT.glob("kcm_lite/*/*/__init__.py")]
    names = {".".join(path.parent.relative_to(ROOT).parts) for path in folders}
    assert {
        name for name in names - listed if not name.startswith("kcm_lite.controllers.")
    } == set()
