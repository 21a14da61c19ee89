"""Complete the manifest of Sphinx's EPUB, which must say which pages have MathML or SVG."""

import re
from html import unescape
from pathlib import Path
from urllib.parse import unquote

from sphinx.application import Sphinx
from sphinx.builders.epub3 import Epub3Builder

PAGE = re.compile(r'href="(?P<path>[^"]+)" media-type="application/xhtml\+xml"(?= />)')
PROPERTIES = {"mathml": "<math", "svg": "<svg"}


class EpubBuilder(Epub3Builder):
    """Declares the pages' properties, and packs the font of formulas."""

    media_types = Epub3Builder.media_types | {".woff2": "font/woff2"}

    def build_content(self) -> None:
        """Edit the manifest after Sphinx writes it, because its template cannot be overridden."""
        super().build_content()
        manifest = Path(self.outdir, "content.opf")
        text = PAGE.sub(self._with_properties, manifest.read_text(encoding="utf-8"))
        manifest.write_text(text, encoding="utf-8")

    def _with_properties(self, item: re.Match[str]) -> str:
        page = Path(self.outdir, unquote(unescape(item["path"]))).read_text(encoding="utf-8")
        names = " ".join(name for name, tag in PROPERTIES.items() if tag in page)
        return f'{item[0]} properties="{names}"' if names else item[0]


def setup(app: Sphinx) -> None:
    """Replace Sphinx's builder."""
    app.add_builder(EpubBuilder, override=True)
