"""The documented API is small, and no other name becomes public by accident."""

import re
import subprocess
import sys
from importlib import import_module

import pytest

import kcm_lite
from kcm_book.releases.api import current_api, parameters_of, released_api, source_modules
from kcm_lite._compat import MOVED
from tests.support.tools import ROOT

pytestmark = pytest.mark.slow

PAGES = "".join(p.read_text(encoding="utf-8") for p in sorted(ROOT.glob("book/reference/api/*.md")))
DOCUMENTED = [
    (module, name)
    for module, *names in map(str.split, re.findall(r"public-api:: ([^`]+)", PAGES))
    for name in names or import_module(module).__all__
]
SUBPACKAGES = sorted(f"kcm_lite.{p.parent.name}" for p in ROOT.glob("kcm_lite/*/__init__.pyi"))


def value_of(module, name):
    return getattr(import_module(module), name)


def parts_of(entries):
    """Return by name its methods, and the public arguments of the name and of its methods."""
    parts = {}
    for entry in entries:
        name = entry.name.partition(".")[0]
        method = entry.name.removeprefix(name)
        parts.setdefault(name, set()).update([method] if method else ())
        if entry.kind != "value":
            parts[name] |= {
                f"{method}({parameter.name}=)"
                for parameter in parameters_of(entry.signature)
                if "KEYWORD" in parameter.kind and not parameter.name.startswith("_")
            }
    return parts


def accidental_names():
    """Return the modules, names, methods and arguments that are neither released nor documented."""
    released = released_api()
    documented = [(name, value_of(module, name)) for module, name in DOCUMENTED]
    known_modules = {*released, *(getattr(value, "__module__", "") for _, value in documented)}
    found = []
    for module, entries in current_api().items():
        if module.split(".")[1:2] == ["mini"]:  # its page in the reference is generated
            continue
        if module not in known_modules:
            found.append(module)
        recorded = released.get(module, set())
        known = parts_of(recorded)
        for name, parts in parts_of(entries - recorded).items():
            value = value_of(module, name)
            if any(n == name and v is value for n, v in documented):
                continue
            if name not in known:
                found.append(f"{module}.{name}")
                continue
            added = parts - known[name]
            if module.startswith("kcm_lite.api.") and hasattr(value, "__struct_fields__"):
                added = {part for part in added if part[0] == "."}  # Kubernetes names the fields
            found += [f"{module}.{name}{part}" for part in added]
    return sorted(found)


def test_no_name_is_public_by_accident():
    assert accidental_names() == [], "add an underscore, or export the name in __init__.pyi"


def test_a_new_public_name_method_or_argument_is_noticed(monkeypatch):
    monkeypatch.setattr("kcm_lite.client.cache.LIMIT", 1, raising=False)
    monkeypatch.setattr("kcm_lite.client.cache._LIMIT", 1, raising=False)
    monkeypatch.setattr("kcm_lite.client.cache.Lister.peek", lambda self, /: 0, raising=False)
    monkeypatch.setattr("kcm_lite.client.cache.Lister.get", lambda self, stale, _copy: 0)
    found = [name.removeprefix("kcm_lite.client.cache.") for name in accidental_names()]
    assert found == ["LIMIT", "Lister.get(stale=)", "Lister.peek"]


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
    assert not {f"{package}.{name}" for name in module.__all__} & {*source_modules(), *MOVED}
    with pytest.raises(AttributeError, match=f"'{package}' has no attribute 'Nonsense'"):
        module.Nonsense  # noqa: B018


def test_importing_a_subpackage_loads_none_of_its_modules():
    program = f"import sys, {', '.join(SUBPACKAGES)}; print(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-c", program], text=True).split()
    assert {name for name in loaded if re.match(r"kcm_lite\.[a-z]", name)} == set(SUBPACKAGES)
