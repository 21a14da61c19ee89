"""Build the sidebar's list of pages with less work than the theme, and open its first part."""

import re
from collections.abc import Callable
from functools import cache
from typing import Any

from docutils import nodes
from sphinx import addnodes
from sphinx.application import Sphinx

THEME_TEMPLATE = "sbt-sidebar-nav.html"


def share_navigation(made: dict[int, str]) -> Callable[..., None]:
    """Render the list once for all source code pages at the same depth. There are hundreds."""

    def share(
        app: Sphinx, pagename: str, templatename: str, context: dict[str, Any], doctree: object
    ) -> None:
        depth = pagename.count("/") if pagename.startswith("_modules/") else None

        def shared(caller: Callable[[], str]) -> str:
            if depth is None:
                return _open_first_part(caller())
            if depth not in made:
                made[depth] = _open_first_part(caller())
            return made[depth]

        context["shared"] = shared
        context["sidebars"] = [
            "navigation.html" if name == THEME_TEMPLATE else name for name in context["sidebars"]
        ]

    return share


def _open_first_part(html: str) -> str:
    """The theme opens only the part that contains the current page."""
    return re.sub(r"<details[^>]*>", '<details open="">', html, count=1)


@cache
def _titles(toc: nodes.bullet_list) -> nodes.bullet_list:
    """Return a copy of a page's table of contents with only its title and its subpages."""
    toc = toc.deepcopy()
    for item in toc.children:
        if isinstance(item, nodes.list_item) and len(item) > 1:
            subpages = list(item.findall(addnodes.toctree))
            item[1:] = [nodes.bullet_list("", *subpages)] if subpages else []
    return toc


def skip_sections(
    app: Sphinx, pagename: str, templatename: str, context: dict[str, Any], doctree: object
) -> None:
    """Keep Sphinx from copying every section and API entry of the book, only to discard them."""
    make = context["toctree"]

    def toctree(**options: Any) -> Any:
        whole = app.env.tocs
        if options.get("titles_only"):
            app.env.tocs = {name: _titles(toc) for name, toc in whole.items()}
        try:
            return make(**options)
        finally:
            app.env.tocs = whole

    context["toctree"] = toctree
