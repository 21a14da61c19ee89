"""Find the image files that a notebook's Markdown shows, so that they can travel with it.

In a folder or an archive, they keep their paths. A notebook that is downloaded alone has them
embedded, which reading it undoes, so that they are never an edit.
"""

import base64
import json
import os
import posixpath
import re
from collections.abc import Iterable, Iterator
from html import escape, unescape
from pathlib import Path
from typing import Any
from urllib.parse import quote, unquote

LIST = Path(__file__).with_name("data") / "images.txt"
"""The images of the first part, which a wheel gets. ``make export`` writes this list."""
MEDIA_TYPES = {
    ".svg": "image/svg+xml",
    ".png": "image/png",
    ".jpg": "image/jpeg",
    ".jpeg": "image/jpeg",
    ".gif": "image/gif",
    ".webp": "image/webp",
}
CODE_OR_IMAGE = re.compile(
    r"""(?P<fence>`{3,}+|~{3,}+) .*? (?P=fence)
    | (?P<ticks>`++) [^\n]*? (?P=ticks)
    | <!-- .*? -->
    | !\[ (?P<alt> (?: \\. | [^][] | \[ [^][]*+ \] )*+ ) \]
      \( \s*+ (?P<address> <[^<>\n]++> | (?: \\. | [^\s()] | \( [^\s()]*+ \) )++ )
      (?: \s++ (?: "[^"]*+" | '[^']*+' ) )? \s*+ \)""",
    re.DOTALL | re.VERBOSE,
)
"""Also matches code and comments, because an image in them is not shown."""
EMBEDDED = re.compile(r'<img alt="[^"]*" data-kcm-markdown="([^"]*)" src="data:[^"]*">')


def paths_in(markdown: str) -> list[str]:
    """Return the relative path of each image file that a text shows."""
    return [path for _, path in _images_in(markdown)]


def can_travel(path: str) -> bool:
    """Return whether one of these paths is within the notebook's folder."""
    return not path.startswith("../")


def paths_in_file(content: bytes) -> set[str]:
    """Return the paths that travel with a notebook. A damaged one is left for its reader."""
    try:
        texts = _markdown_of(json.loads(content))
    except ValueError, KeyError, TypeError, RecursionError:
        return set()
    return {path for text in texts for path in paths_in(text) if can_travel(path)}


def files_for(notebooks: Iterable[bytes], *folders: Path) -> dict[str, bytes]:
    """Return the images of some notebooks by path, each from the first folder that has it."""
    paths = {path for content in notebooks for path in paths_in_file(content)}
    files = {}
    for path in sorted(paths):
        for folder in folders:
            if os.path.isfile(folder / path):  # Path.is_file fails on a name that is too long
                files[path] = (folder / path).read_bytes()
                break
    return files


def embeddings(notebook: dict[str, Any], folder: Path) -> dict[str, str]:
    """Map the Markdown of each image to HTML that has its content.

    JupyterLab shows no SVG attachment, and markdown-it rejects SVG data in a Markdown image.
    """
    found = {}
    for text in _markdown_of(notebook):
        for match, path in _images_in(text):
            file = folder / path
            if file.is_file():
                alt = escape(" ".join(match["alt"].split()))
                content = base64.b64encode(file.read_bytes()).decode()
                found[match[0]] = (
                    f'<img alt="{alt}" data-kcm-markdown="{quote(match[0])}" '
                    f'src="data:{MEDIA_TYPES[file.suffix.lower()]};base64,{content}">'
                )
    return found


def restore_markdown(cell: dict[str, Any]) -> None:
    """Replace each of the `embeddings` in a cell with its Markdown."""
    if cell["cell_type"] == "markdown":
        text, count = EMBEDDED.subn(lambda match: unquote(match[1]), "".join(cell["source"]))
        if count:
            cell["source"] = text.splitlines(keepends=True)


def _markdown_of(notebook: dict[str, Any]) -> list[str]:
    cells = notebook["cells"]
    return ["".join(cell["source"]) for cell in cells if cell["cell_type"] == "markdown"]


def _images_in(markdown: str) -> Iterator[tuple[re.Match[str], str]]:
    for match in CODE_OR_IMAGE.finditer(markdown):
        if match["address"]:
            address = re.sub(r"\\([\W_])", r"\1", match["address"].strip("<>"))
            address = re.sub(r"&#?\w+;", lambda entity: unescape(entity[0]), address)
            path = posixpath.normpath(unquote(address))
            is_relative = not re.search(r"^/|[:\\]", path)  # on any system
            if is_relative and posixpath.splitext(path)[1].lower() in MEDIA_TYPES:
                yield match, path
