"""Write the page with the licenses of what the site serves."""

from __future__ import annotations

from collections.abc import Iterator
from importlib import metadata
from pathlib import Path
from typing import Any

from sphinx.application import Sphinx

from kcm_book.assets import bundle, runtime
from kcm_lite.notebook._chapters import wheel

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
        context["site"]["CodeMirror, fflate and their dependencies"] = bundled.read_text("utf-8")
        context["runtime"] = _texts("runtime", IN_RUNTIME)
        context["pyodide"] = runtime.PYODIDE.version
    yield PAGE, context, "licenses.html"


def setup(app: Sphinx) -> None:
    """Register the listener."""
    app.connect("html-collect-pages", _page)
