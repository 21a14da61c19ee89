"""Make a tree into self-contained HTML that works in notebooks and on static pages."""

from __future__ import annotations

from importlib.resources import files
from typing import Any

import msgspec


def html(data: dict[str, Any] | None) -> str:
    """Return the markup, style and script. The site's live cells insert the data themselves."""
    content = msgspec.json.encode(data).decode().replace("<", "\\u003c")
    return (
        '<div class="kcm-calls" role="group" aria-label="Calls of the controller manager"'
        ' data-lm-suppress-shortcuts="true">'
        f'<script type="application/json" class="kcm-data">{content}</script></div>'
        f"<style>{_asset('tree.css')}</style><script>{_asset('tree.js')}</script>"
    )


def _asset(name: str) -> str:
    return files("kcm_lite.notebook._calls").joinpath(name).read_text(encoding="utf-8")
