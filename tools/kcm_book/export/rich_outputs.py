"""Choose what to save of other libraries' outputs, such as a matplotlib figure or ``df.style``.

Two runs must save the same bytes, so memory addresses, random IDs and dates are removed.
"""

import json
import re
from typing import Any

from kcm_lite.reconcile.trackers.digests import file_digest

SVG = "image/svg+xml"
IMAGES = ("image/png", "image/jpeg", "image/gif", SVG)
MARKUP = ("text/markdown", "text/latex")
TABLE = re.compile(r'class="(dataframe|table kcm-lookup)"')
ADDRESS = re.compile(r" at 0x[0-9a-fA-F]+(?=>)")
CELL_FILE = re.compile(r"(?<!\S)\S*\bipykernel_\d+[/\\]\d+\.py")
"""Matches the place of a warning, which has the kernel's process ID."""
PLACEHOLDER = re.compile(r"[\[(]?<.*( at 0x[0-9a-fA-F]+| object)>[\])]?", re.DOTALL)
"""Matches a text that gives only the type of an object, or of those in a list."""
NEEDS_BROWSER = re.compile(r"<(script|iframe|audio|video)\b", re.IGNORECASE)
RANDOM_PART = re.compile(r"\bT_[0-9a-f]{5}|[0-9a-f]{8}[-0-9a-f]{2,}")
"""Matches the random part of an ID from pandas, from matplotlib, or with a UUID."""

type Json = dict[str, Any]


def kept_form(output: Json) -> Json:
    """Return the ``data`` and ``metadata`` that show an output without a kernel or a script."""
    data = output["data"]
    text = data.get("text/plain", "")
    html = data.get("text/html", "")
    has_text = bool(text) and not PLACEHOLDER.fullmatch(text)
    kept = {"text/plain": without_addresses(text)}
    metadata = {}
    if kind := next((each for each in IMAGES if each in data), None):
        settings = output["metadata"].get(kind, {})
        image = _reproducible(data[kind]) if kind == SVG else data[kind]
        kept = {kind: image, "text/plain": settings.get("alt", "Figure")}
        metadata = {kind: settings} if settings else {}
    elif TABLE.search(html) and has_text:
        kept["text/html"] = html
    elif kind := _markup_in(data, has_text):
        kept = {kind: data[kind], "text/plain": data[kind]}
    elif html and not NEEDS_BROWSER.search(html):
        kept = (kept if has_text else {}) | {"text/html": _reproducible(html)}
    elif "application/json" in data and not has_text:
        kept = {"text/plain": json.dumps(data["application/json"], indent=2, ensure_ascii=False)}
    return {"data": kept, "metadata": metadata}


def _markup_in(data: Json, has_text: bool) -> str | None:
    kind = next((each for each in MARKUP if each in data), None)
    if kind == "text/latex" and has_text and not data[kind].lstrip().startswith("$"):
        return None  # it is not a formula, so only LaTeX could show it, as with Code(...)
    return kind


def is_lost(output: Json) -> bool:
    """Return whether `kept_form` has nothing to save but a placeholder."""
    text = output["data"].get("text/plain", "")
    if text and not PLACEHOLDER.fullmatch(text):
        return False
    return bool(kept_form(output)["data"] == {"text/plain": without_addresses(text)})


def without_addresses(text: str) -> str:
    """Turn ``<Pod object at 0x7f3a>`` into ``<Pod object>``, and a cell's file into ``<cell>``."""
    return CELL_FILE.sub("<cell>", ADDRESS.sub("", text))


def _reproducible(markup: str) -> str:
    """Derive the IDs from the content, because a table's styles must not apply to another."""
    markup = re.sub(r"<dc:date>.*?</dc:date>", "", markup)
    ids = " ".join(re.findall(r"""\sid=["']([^"']+)""", markup))
    parts = dict.fromkeys(RANDOM_PART.findall(ids))

    def renamed(prefix: str) -> str:
        names = {part: f"{prefix}-{number}" for number, part in enumerate(parts)}
        # The same text can be data, so change only tags and style sheets.
        return re.sub(
            r"(?s)<style.*?</style>|<[^>]*>",
            lambda tag: RANDOM_PART.sub(lambda part: names.get(part[0], part[0]), tag[0]),
            markup,
        )

    return renamed(f"kcm-{file_digest(renamed('').encode())[:8]}")
