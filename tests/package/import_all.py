"""Import every module of the installed package, and say what is wrong.

To find circular imports, each folder is imported as if it were the first. With
``KCM_LITE_ALL_TRIALS=1``, so is each module.

Run by itself it needs nothing but the package: ``python tests/package/import_all.py``.
Exit code 1 if an import prints, seeds the global generator, starts a thread, or
needs what only ``viz`` may need.
"""

import contextlib
import importlib
import io
import os
import pkgutil
import random
import sys
import threading
import warnings

import kcm_lite

HEAVY = {"IPython", "ipywidgets", "numpy", "pandas", "plotly"}
LAZY = {"yaml"}
"""A dependency, but only whoever reads or writes YAML waits for it."""
READS_YAML = {"kcm_lite.mini.connection", "kcm_lite.mini.login", "kcm_lite.mini.__main__"}
EXTRAS = {
    "mini.connection": {"aiohttp"},
    "mini.__main__": {"aiohttp"},
    "testing": {"pytest", "aiohttp"},
    "serve": {"aiohttp"},
    "remote": {"aiohttp", "yarl"},  # aiohttp installs yarl
    "controllers.certificates.authority": {"cryptography"},
    "controllers.certificates.policies": {"cryptography"},
}
"""The optional dependencies of subpackages and modules, which may be missing."""


def forget_modules() -> None:
    for loaded in [module for module in sys.modules if module.startswith("kcm_lite.")]:
        del sys.modules[loaded]


def complaints(name: str) -> list[str]:
    """What is wrong with importing the module ``name``."""
    drawing = name.startswith("kcm_lite.viz")
    state = random.getstate()
    said = io.StringIO()
    try:
        with contextlib.redirect_stdout(said), contextlib.redirect_stderr(said):
            importlib.import_module(name)
    except ModuleNotFoundError as error:
        path = name.removeprefix("kcm_lite.")
        known = HEAVY if drawing else EXTRAS.get(path) or EXTRAS.get(path.split(".")[0], set())
        return [] if error.name in known else [str(error)]
    wrong = [f"says {said.getvalue()!r}"] if said.getvalue() else []
    unwanted = HEAVY if name in READS_YAML else HEAVY | LAZY
    if not drawing and (early := sorted(unwanted & set(sys.modules))):
        wrong.append(f"imports {early}")
    if random.getstate() != state:
        wrong.append("seeds the global generator")
    if threading.active_count() > 1:
        wrong.append("starts a thread")
    return wrong


def main() -> int:
    """Try all modules, the drawing ones last: what they load stays loaded."""
    warnings.simplefilter("error")
    found = {m.name: m for m in pkgutil.walk_packages(kcm_lite.__path__, "kcm_lite.")}
    names = sorted(found, key=lambda n: (n.startswith("kcm_lite.viz"), n in READS_YAML, n))
    wrong = []
    for name in names:
        if found[name].ispkg or os.environ.get("KCM_LITE_ALL_TRIALS") == "1":
            forget_modules()
        wrong += [f"{name} {complaint}" for complaint in complaints(name)]
    print("\n".join([*wrong, f"{len(names)} modules, {len(wrong)} complaints"]))
    return int(bool(wrong))


if __name__ == "__main__":
    sys.exit(main())
