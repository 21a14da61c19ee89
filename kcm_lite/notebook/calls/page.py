"""Make a tree into self-contained HTML that works in notebooks and on static pages."""

import re
from importlib.resources import files
from typing import Any

import msgspec

SCRIPTS = (
    "elements.mjs",
    "tokens.mjs",
    "go_functions.mjs",
    "go_calls.mjs",
    "go_files.mjs",
    "listing.mjs",
    "marks.mjs",
    "pane.mjs",
    "tree.js",
)
"""Each comes after those that it imports."""
MODULE_SYNTAX = re.compile(r"^import .*;\n|^export ", re.MULTILINE)


def html(data: dict[str, Any] | None) -> str:
    """Return the markup, style and script. The site's live cells insert the data themselves."""
    content = msgspec.json.encode(data).decode().replace("<", "\\u003c")
    return (
        '<div class="kcm-calls" role="group" aria-label="Calls of the controller manager"'
        ' data-lm-suppress-shortcuts="true">'
        f'<script type="application/json" class="kcm-data">{content}</script></div>'
        f"<style>{_asset('tree.css')}</style><script>{_script()}</script>"
    )


def _script() -> str:
    """Join the modules in one scope, because a notebook's output has no address to import from."""
    code = "".join(MODULE_SYNTAX.sub("", _asset(name)) for name in SCRIPTS)
    return f'(() => {{\n"use strict";\n{code}}})();'


def _asset(name: str) -> str:
    return files("kcm_lite.notebook.calls").joinpath(name).read_text(encoding="utf-8")
