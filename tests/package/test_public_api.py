"""The API reference and the subpackages' lists of names agree."""

import re
import subprocess
import sys
from importlib import import_module

import pytest

import kcm_lite
from tests.support.modules import source_modules
from tests.support.tools import ROOT

pytestmark = pytest.mark.slow

PAGES = "".join(p.read_text(encoding="utf-8") for p in sorted(ROOT.glob("book/reference/api/*.md")))
DOCUMENTED = [
    (module, name)
    for module, *names in map(str.split, re.findall(r"public-api:: ([^`]+)", PAGES))
    for name in names or import_module(module).__all__
]
SUBPACKAGES = sorted(f"kcm_lite.{p.parent.name}" for p in ROOT.glob("kcm_lite/*/__init__.pyi"))


def test_each_name_is_documented_once():
    assert 150 < len(set(DOCUMENTED)) == len(DOCUMENTED)


def test_every_exported_name_is_in_the_reference():
    exported = {(module, name) for module in SUBPACKAGES for name in import_module(module).__all__}
    assert exported <= set(DOCUMENTED)
    assert {*kcm_lite.__all__} - {name for _, name in DOCUMENTED} == {"__version__"}


@pytest.mark.parametrize("package", SUBPACKAGES)
def test_a_subpackage_lists_its_names_and_no_submodule_hides_one(package):
    module = import_module(package)
    assert set(module.__all__) <= set(dir(module))
    assert not {f"{package}.{name}" for name in module.__all__} & set(source_modules())
    with pytest.raises(AttributeError, match=f"'{package}' has no attribute 'Nonsense'"):
        module.Nonsense  # noqa: B018


def test_importing_a_subpackage_loads_none_of_its_modules():
    program = f"import sys, {', '.join(SUBPACKAGES)}; print(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-c", program], text=True).split()
    lazy_names = {"kcm_lite.util", "kcm_lite.util.exports"}
    assert {name for name in loaded if name.startswith("kcm_lite.")} == {*SUBPACKAGES, *lazy_names}
