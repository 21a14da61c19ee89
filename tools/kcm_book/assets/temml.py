"""Run Temml, which converts TeX to MathML. Only a book that has formulas downloads it."""

import json
import re
import shutil
from functools import cache
from pathlib import Path
from typing import NamedTuple
from urllib.parse import quote

from sphinx.errors import ExtensionError

from kcm_book.assets import node, npm

PACKAGE = npm.Package(
    "temml",
    "0.14.0",
    "sha512-tz1LW/5IZpThK8c7ZpdTSH/n56eAj+ThirLieErtKxYC3EKCIiB4sKdRUehAgH+fQmvIKqMfP3gqTLBdLpy9zw==",
)
STYLES = "temml.css"
OWN_RULES = """
math {
  font-family: "Cambria Math", "STIX Two Math", STIXTwoMath-Regular, "Latin Modern Math",
    "DejaVu Math TeX Gyre", "Noto Sans Math", NotoSansMath-Regular, math;
}
.tml-tageqn > :last-child { text-align: right; text-align: -webkit-right; }
"""
"""Brackets stretch only in a math font, and Temml's list lacks the usual ones of Linux."""
DATA_URL = re.compile(r'(?<=url\(")data:[^"]*')


class Formula(NamedTuple):
    """A formula's TeX, and whether it is on its own line."""

    tex: str
    is_block: bool


class Result(NamedTuple):
    """A formula's MathML, or why there is none."""

    mathml: str = ""
    error: str = ""


@cache
def fetch(build: Path) -> Path | None:
    """Return Temml's folder in ``_build``, or ``None`` if it is not available."""
    return npm.fetch(PACKAGE, build)


@cache  # a formula in a title appears in the sidebar of every page
def convert(folder: Path, formulas: tuple[Formula, ...]) -> list[Result]:
    """Convert the formulas of one page, given Temml's folder.

    Raises:
        ExtensionError: Node cannot run Temml.
    """
    script = str(Path(__file__).with_suffix(".mjs"))
    done = node.run("node", script, str(folder), input=json.dumps(formulas))
    if done.returncode:
        raise ExtensionError(f"Temml failed. Delete {folder}, and build again.\n{done.stderr}")
    return [Result(**result) for result in json.loads(done.stdout)]


def write_styles(folder: Path, static: Path) -> None:
    """Write the style sheet that Temml's MathML needs, with its font and its license."""
    notice = (folder / "LICENSE").read_text(encoding="utf-8")
    sheet = (folder / "dist/Temml-Local.css").read_text(encoding="utf-8")
    sheet = sheet.replace("direction: ltr;", "")  # an EPUB must not have this property
    # Browsers accept an image's raw markup in a URL, but an EPUB must have valid URLs.
    sheet = DATA_URL.sub(lambda url: quote(url[0], safe="%:/;,+="), sheet)
    static.mkdir(parents=True, exist_ok=True)
    (static / STYLES).write_text(f"/*! Temml\n{notice}*/\n{sheet}{OWN_RULES}", encoding="utf-8")
    shutil.copyfile(folder / "dist/Temml.woff2", static / "Temml.woff2")
