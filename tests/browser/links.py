"""Find the dead links of a built site."""

from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urldefrag, urljoin

from tests.browser.conftest import built_pages


class Links(HTMLParser):
    """The links and the anchors of a page."""

    def __init__(self, content: str) -> None:
        super().__init__()
        self.links: list[str] = []
        self.anchors = {""}
        self.feed(content)

    def handle_starttag(self, tag: str, attributes: list[tuple[str, str | None]]) -> None:
        values = dict(attributes)
        self.anchors |= {values.get("id") or "", (values.get("name") if tag == "a" else "") or ""}
        for name in ("href", "src"):
            if link := values.get(name):
                self.links.append(link)


def dead_links(site: Path) -> list[str]:
    pages = {path: Links((site / path).read_text(encoding="utf-8")) for path in built_pages(site)}
    pages["index.html"] = Links((site / "index.html").read_text(encoding="utf-8"))
    dead = []
    for path, page in pages.items():
        for link in page.links:
            target, fragment = urldefrag(urljoin(f"http://site/{path}", link))
            if not target.startswith("http://site/"):
                continue
            name = unquote(target.removeprefix("http://site/")).partition("?")[0]
            if not (site / name).is_file():
                dead.append(f"{path}: {link}")
            elif "=" in fragment:
                continue  # the settings of an Explorer: see test_links.py
            elif name in pages and unquote(fragment) not in pages[name].anchors:
                dead.append(f"{path}: {link} (no such place)")
    assert sum(len(page.links) for page in pages.values()) > len(pages)
    return dead
