"""Write the page with the licenses of what the site serves, which the footer links to.

The licenses of the Python packages that are listed here come from their installed files, and those
of the bundled libraries from npm's packages. The others are copies in ``license_texts/``, so check
them when you upgrade Pyodide, plotly.js or the theme. They were copied from these places:

- ``site/``, and error-stack-parser: their npm packages
- CPython, bzip2, libffi, Zstandard, and Emscripten with musl, MiniLZ4 and LLVM's libraries: their
  conda-forge packages
- Pyodide: the standard text of the Mozilla Public License 2.0
- CPython's incorporated software: "History and License" in Python 3.14's documentation
- HACL*: the notice in CPython's ``Modules/_hacl``
"""

from collections.abc import Iterator
from importlib import metadata
from pathlib import Path
from typing import Any

from sphinx.application import Sphinx

from kcm_book.assets import bundle, runtime
from kcm_lite.notebook.downloads import wheel

PAGE = "site-licenses"
TEXTS = Path(__file__).with_name("license_texts")
"""Has the licenses that no installed package contains."""
ON_EVERY_SITE = (
    "accessible-pygments",
    "myst-nb",
    "pydata-sphinx-theme",
    "Pygments",
    "snowballstemmer",
    "Sphinx",
    "sphinx-book-theme",
    "sphinx-copybutton",
    "sphinx-design",
    "sphinx-thebe",
    "sphinx-togglebutton",
)
"""The installed packages whose scripts, styles or images the site serves."""
IN_RUNTIME = ("msgspec", "PyYAML", "tzdata")


def _installed(package: str) -> str:
    files = metadata.files(package) or []
    licenses = [file for file in files if "LICENSE" in file.name or file.name == "COPYING"]
    return "\n\n".join(file.read_text(encoding="utf-8") for file in licenses)


def _texts(folder: str, packages: tuple[str, ...]) -> dict[str, str]:
    texts = {package: _installed(package) for package in packages}
    for path in (TEXTS / folder).glob("*.txt"):
        texts[path.stem.replace("_", " ")] = path.read_text(encoding="utf-8")
    return texts


def _page(app: Sphinx) -> Iterator[tuple[str, dict[str, Any], str]]:
    context: dict[str, Any] = {
        "title": "Licenses",
        "own": {name: wheel.license_text(name) for name in wheel.LICENSES},
        "site": _texts("site", ON_EVERY_SITE),
    }
    if (bundled := Path(app.outdir, runtime.FOLDER, bundle.LICENSES)).exists():
        name = "CodeMirror, fflate, MiniSearch and their dependencies"
        context["site"][name] = bundled.read_text("utf-8")
        context["runtime"] = _texts("runtime", IN_RUNTIME)
        context["pyodide"] = runtime.PYODIDE.version
    yield PAGE, context, "licenses.html"


def setup(app: Sphinx) -> None:
    """Register the listener."""
    app.connect("html-collect-pages", _page)
