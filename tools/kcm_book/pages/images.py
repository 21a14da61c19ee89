"""The images in a page's Markdown: on the site, in its notebook to download, and in documents."""

import hashlib
import json
import re
from pathlib import Path
from urllib.parse import unquote

from docutils import nodes
from sphinx.application import Sphinx
from sphinx.environment import BuildEnvironment

from kcm_lite.workbook import images, transfer
from kcm_lite.workbook.cells import source_of


def _prepare(app: Sphinx, doctree: nodes.document) -> None:
    for image in list(doctree.findall(nodes.image)):
        if ":" not in image["uri"]:
            image["uri"] = unquote(image["uri"])  # MyST gives a URL, but Sphinx expects a path
            _, file = app.env.relfn2path(image["uri"])
            if _has_dark_colors(Path(file)):
                image["classes"].append("dark-light")  # or the dark theme dims it, on white
        _add_caption(image)


def _has_dark_colors(file: Path) -> bool:
    is_drawing = file.suffix.lower() == ".svg" and file.is_file()
    return is_drawing and b"prefers-color-scheme" in file.read_bytes()


def _add_caption(image: nodes.image) -> None:
    """Make one figure of an image's paragraph and a following one in italics."""
    paragraph = image.parent
    below = paragraph.next_node(descend=False, siblings=True)
    italics = _only_child(below)
    if _only_child(paragraph) is image and isinstance(italics, nodes.emphasis):
        paragraph.parent.remove(below)
        # Sphinx would give its own figure node a number, which the notebook does not have.
        figure = nodes.container(classes=["kcm-image"], is_div=True)
        figure += [_html("<figure>"), image, _html("<figcaption>")]
        figure += [nodes.paragraph("", "", *italics.children), _html("</figcaption></figure>")]
        paragraph.replace_self(figure)


def _html(text: str) -> nodes.raw:
    return nodes.raw(text=text, format="html")


def _only_child(node: nodes.Node | None) -> nodes.Node | None:
    if isinstance(node, nodes.paragraph) and len(node) == 1:
        return node[0]
    return None


def _simplify_names(app: Sphinx, env: BuildEnvironment) -> None:
    """Rename a copy such as ``My photo #1.JPG``, which would make an EPUB invalid."""
    for path, (pages, name) in env.images.items():
        if not re.fullmatch(r"[\w.-]+\.[a-z]+", name, re.ASCII):
            digest = hashlib.sha256(path.encode()).hexdigest()[:16]
            env.images[path] = (pages, digest + Path(name).suffix.lower())


def _embed_in_downloads(app: Sphinx, exception: Exception | None) -> None:
    if exception is not None:
        return
    for page in app.env.found_docs:
        source = Path(app.env.doc2path(page))
        download = Path(app.outdir, "_sources", f"{page}.ipynb")
        if source.suffix == ".ipynb" and download.exists():
            download.write_bytes(with_embedded_images(source))


def with_embedded_images(path: Path) -> bytes:
    """Return a notebook's file that needs no other file to show its images."""
    content = path.read_bytes()
    notebook = json.loads(content)
    embeddings = images.embeddings(notebook, path.parent)
    for cell in notebook["cells"]:
        if cell["cell_type"] == "markdown":
            text = source_of(cell)
            for markdown, html in embeddings.items():
                text = text.replace(markdown, html)
            cell["source"] = text.splitlines(keepends=True)
    return transfer.encode(notebook) if embeddings else content


def setup(app: Sphinx) -> None:
    """Register the listeners."""
    app.connect("doctree-read", _prepare, priority=400)  # before Sphinx looks for the files
    app.connect("env-updated", _simplify_names)
    app.connect("build-finished", _embed_in_downloads)
