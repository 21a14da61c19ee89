"""Old import paths work in every form of import, and the repository itself uses none of them."""

import ast
import json
import pickle
import re
import subprocess
import sys
from importlib import import_module
from pathlib import Path
from symtable import symtable
from unittest import mock

import pytest

from kcm_book.releases.api import notebook_imports, released_api, source_modules
from kcm_lite._compat import MOVED
from tests.support.tools import ROOT

pytestmark = pytest.mark.slow

CURRENT = set(source_modules())


@pytest.mark.parametrize(
    "program",
    [
        # A module that moved
        "from kcm_lite.controllers.job_types import JobGates",
        "from kcm_lite.controllers import job_types; job_types.JobGates",
        # A module that became a package
        "from kcm_lite.sim.scenario import run_scenario",
        "from kcm_lite.sim.scenario import *; run_scenario",
        "from kcm_lite.controllers import deployment; deployment.sync.sync_deployment",
        # A package that became a module
        "import kcm_lite.controllers.serviceaccount.sync as sync; sync.sync_namespace",
        "from kcm_lite.controllers.serviceaccount import sync, wiring; sync.run, wiring.build",
        # A package that is gone
        "import kcm_lite.sim.command.reading; kcm_lite.sim.command.reading.read_input",
        "from kcm_lite.sim.command.reading import *; read_input",
        # A module that a program reached as an attribute, because the package had imported it
        "import kcm_lite.sim.cluster; kcm_lite.api.serial.to_wire",
        # A name that left a module
        "from kcm_lite.apiserver.patch import MERGE_KEYS",
        "from kcm_lite.apiserver.patch import *; MERGE_KEYS, merge_patch",
    ],
)
def test_an_old_import_works_as_the_first_import_and_does_not_warn(program):
    subprocess.run([sys.executable, "-W", "error", "-c", program], check=True)


def test_a_moved_module_is_the_same_object_under_both_paths():
    old = import_module("kcm_lite.sim.adapt")
    assert old is import_module("kcm_lite.sim._manifests.exported")
    assert old.__spec__.name == old.__name__ == "kcm_lite.sim._manifests.exported"


def test_a_pickle_finds_its_class_at_the_old_path():
    current = import_module("kcm_lite.controllers.job.types").JobGates
    assert pickle.loads(b"ckcm_lite.controllers.job_types\nJobGates\n.") is current


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("apiserver.registry.born", "apiserver.registry.with_system_fields"),  # renamed
        ("controllers.job_types.JobGates", "controllers.job.types.JobGates"),  # moved
        ("sim.scenario.run_scenario", "sim.scenario.run.run_scenario"),  # now in a package
        (
            "controllers.replicaset.recheck_deletion_timestamp",  # only imported there
            "controllers.replicaset.sync.recheck_deletion_timestamp",
        ),
    ],
)
def test_patching_an_old_name_patches_the_current_one(old, new):
    module, _, name = f"kcm_lite.{new}".rpartition(".")
    namespace = vars(import_module(module))
    original = namespace[name]
    with mock.patch(f"kcm_lite.{old}") as replacement:
        assert namespace[name] is replacement
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(f"kcm_lite.{old}", None)
            assert namespace[name] is None
        assert namespace[name] is replacement
    assert namespace[name] is original


@pytest.mark.parametrize("module", ["sim.scenario", "sim.command", "controllers.serviceaccount"])
def test_an_unknown_name_is_still_an_error(module):
    with pytest.raises(ImportError, match="cannot import name 'nonsense'"):
        exec(f"from kcm_lite.{module} import nonsense")


@pytest.mark.parametrize(("module", "names"), notebook_imports().items())
def test_the_private_imports_of_stored_notebooks_work(module, names):
    exec(f"from {module} import {', '.join(names)}" if names else f"import {module}")


def test_every_row_leads_directly_from_a_released_module_to_a_current_name():
    released = {*released_api(), *notebook_imports(), "kcm_lite"}
    for old, moved in MOVED.items():
        assert old in released
        assert set(moved.modules) <= CURRENT, old
        for name, (new, current) in moved.names.items():
            assert new in CURRENT, old
            assert current not in getattr(MOVED.get(new), "names", ()), f"{old}.{name}"
            assert getattr(import_module(old), name) == getattr(import_module(new), current)


def test_importing_an_old_submodule_overwrites_no_global():
    """Python stores a submodule in its parent, which may be an ordinary module now."""
    for old in set(MOVED) - CURRENT:
        parent, _, child = old.rpartition(".")
        if parent in CURRENT:
            source = Path(import_module(parent).__file__).read_text(encoding="utf-8")
            assert child not in symtable(source, parent, "exec").get_identifiers(), old


def sources():
    """Yield the path and text of everything that may contain imports."""
    for directory in ("kcm_lite", "book", "examples", "benchmarks", "tools", ".ci"):
        for path in sorted((ROOT / directory).rglob("*")):
            if path.suffix in (".py", ".pyi", ".md"):
                yield path, path.read_text(encoding="utf-8")
            elif path.suffix == ".ipynb" and ".ipynb_checkpoints" not in path.parts:
                cells = json.loads(path.read_text(encoding="utf-8"))["cells"]
                yield path, "\n".join("".join(cell["source"]) for cell in cells)


def test_the_package_and_the_book_use_only_current_paths():
    old = []
    for path, text in sources():
        for statement in re.findall(r"from kcm_lite[\w.]* import (?:\([^)]*\)|[\w, ]*\w)", text):
            (node,) = ast.parse(statement).body
            for name in (alias.name for alias in node.names):
                if (
                    node.module not in CURRENT
                    or name in getattr(MOVED.get(node.module), "names", ())
                    or f"{node.module}.{name}" in MOVED.keys() - CURRENT
                ):
                    old.append(f"{path.relative_to(ROOT)}: {node.module}.{name}")
    assert old == []
