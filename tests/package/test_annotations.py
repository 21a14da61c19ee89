"""Help, autodoc and pytest evaluate annotations, which Python otherwise never does."""

import inspect
import pkgutil
from importlib import import_module

import pytest

import kcm_lite

pytestmark = pytest.mark.slow


def functions_in(owner, module):
    """Yield the functions, methods and fixtures that a module defines."""
    for value in list(vars(owner).values()):
        if isinstance(value, property):
            value = value.fget
        elif callable(value) or isinstance(value, classmethod):
            value = inspect.unwrap(value)
        if getattr(value, "__module__", None) != module:
            continue
        if inspect.isfunction(value):
            yield value
        elif inspect.isclass(value) and value is not owner:
            inspect.get_annotations(value)
            yield from functions_in(value, module)


def test_every_function_method_and_fixture_has_a_signature():
    names = [each.name for each in pkgutil.walk_packages(kcm_lite.__path__, "kcm_lite.")]
    signatures = {
        f"{name}.{function.__qualname__}": inspect.signature(function)
        for name in names
        if not name.endswith("__main__")
        for function in functions_in(import_module(name), name)
    }
    assert "kcm_lite.sim.cluster.Cluster.wait" in signatures
    assert "kcm_lite.testing.plugin.kcm_cluster" in signatures


@pytest.mark.parametrize("module", ["", ".mini", ".notebook", ".testing", ".viz"])
def test_every_public_name_has_a_signature_for_its_help(module):
    package = import_module(f"kcm_lite{module}")
    values = [getattr(package, name) for name in dir(package) if not name.startswith("_")]
    ours = [v for v in values if callable(v) and v.__module__.startswith("kcm_lite")]
    # An exception without its own constructor has none.
    ours = [v for v in ours if not (inspect.isclass(v) and issubclass(v, BaseException))]
    assert [inspect.signature(value) for value in ours]
