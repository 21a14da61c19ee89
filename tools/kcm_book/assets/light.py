"""What a page need not load: most of plotly, and most of the theme.

Plots get the smallest bundle of plotly that draws them. The theme's style sheets lose the rules for
classes that the site does not have; its icons, a script of 1.5 MB, become pictures in the sheet.
"""

import json
import re
import shutil
from pathlib import Path
from urllib.parse import quote

import plotly
import pydata_sphinx_theme
from sphinx.application import Sphinx

from kcm_book.assets import bundle, npm

PLOTLY = npm.Package(**json.loads(Path(__file__).with_name("plotly.json").read_bytes()))
"""``make pins`` keeps this at the version that the Python package uses."""
THEME = Path(pydata_sphinx_theme.__file__).parent / "theme/pydata_sphinx_theme/static"
ICONS = "scripts/fontawesome.js"

RULE = re.compile(r"([^{};]+)\{[^{}]*\}")
CLASS = re.compile(r"\.(-?[A-Za-z_][\w-]*+)(?!\\)")
ELSEWHERE = re.compile(r"/\*.*?\*/|:not\((?:[^()]|\([^()]*\))*\)", re.DOTALL)
"""Parts of a selector that name classes which the element need not have."""
LICENSE = re.compile(r"/\*!.*?\*/", re.DOTALL)
GLYPH = re.compile(
    r"(?P<selector>\.fa-[\w-]+:before)"
    r'\{content:"(?:\\(?P<place>[0-9a-f]+) ?|\\?(?P<character>.))"\}'
)
DRAWING = re.compile(r'\[(\d+),(\d+),\[[^\]]*\],"([0-9a-f]+)","(M[^"]+)"\]')


def lighten(app: Sphinx, exception: Exception | None) -> None:
    """Finish a built site."""
    site = Path(app.outdir)
    has_theme = app.builder.format == "html" and (site / "_static" / ICONS).exists()  # not epub
    if exception is not None or not has_theme:
        return
    _add_plotly(site)
    icons = drawings((THEME / ICONS).read_text(encoding="utf-8"))
    used = classes(site)
    for sheet in (site / "_static").rglob("*.css"):
        text = sheet.read_text(encoding="utf-8")
        sheet.write_text(draw_icons(keep_used(text, used), icons), encoding="utf-8")
    (site / "_static" / ICONS).write_text(
        "// The icons are in the style sheet.\n", encoding="utf-8"
    )


def _add_plotly(site: Path) -> None:
    """Put plotly's script beside the page script that loads it."""
    folder = npm.fetch(PLOTLY, site.parent)
    source = (
        folder / "dist/plotly-cartesian.min.js"
        if folder
        else Path(plotly.__file__).parent / "package_data/plotly.min.js"
    )
    shutil.copyfile(source, site / "_static/plotly.min.js")


def classes(site: Path) -> set[str]:
    """Every class that an element of the site has, or may get from a script."""
    found: set[str] = set()
    for page in site.rglob("*.html"):
        for names in set(re.findall(r'class="([^"]*)"', page.read_text(encoding="utf-8"))):
            found.update(names.split())
    for script in [*(site / "_static").rglob("*.js"), *bundle.WEB.rglob("*.mjs")]:
        if script.name not in ("plotly.min.js", Path(ICONS).name):
            found.update(re.findall(r"[\w-]+", script.read_text(encoding="utf-8")))
    return found


def keep_used(sheet: str, used: set[str]) -> str:
    """Leave out the rules of a style sheet that need a class which is not used."""

    def rule(match: re.Match[str]) -> str:
        selectors = ELSEWHERE.sub("", match[1]).split(",")
        if any(used.issuperset(CLASS.findall(selector)) for selector in selectors):
            return match[0]
        return "".join(LICENSE.findall(match[1]))

    return RULE.sub(rule, sheet)


def drawings(script: str) -> dict[str, str]:
    """Return the icons of FontAwesome's script as CSS, by their place in its font."""
    found: dict[str, str] = {}
    for width, height, place, path in DRAWING.findall(script):  # the solid ones come last
        svg = f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {height}">'
        url = "data:image/svg+xml," + quote(f'{svg}<path d="{path}"/></svg>', safe=" =:/")
        style = f'width:{int(width) / int(height):g}em;--kcm-icon:url("{url}")'
        if outline := found.get(place):
            style = f"{outline.replace('--kcm-icon', '--kcm-outline')};{style}"
        found[place] = style
    return found


def draw_icons(sheet: str, icons: dict[str, str]) -> str:
    """Give each icon's rule its picture; ``kcm_book.css`` shows it instead of the font's."""

    def draw(rule: re.Match[str]) -> str:
        place = rule["place"] or f"{ord(rule['character']):x}"
        return f'{rule["selector"]}{{content:"";{icons[place]}}}' if place in icons else rule[0]

    return GLYPH.sub(draw, sheet)
