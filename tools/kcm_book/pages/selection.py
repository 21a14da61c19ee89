"""Build a selection of the book: a link to a page that ``_toc.yml`` omits becomes text.

Only a page whose source is in ``book/`` counts as omitted, so other broken links still warn.
"""

import re
import shutil
from functools import cache
from pathlib import Path
from typing import Any

from docutils import nodes
from sphinx.addnodes import pending_xref
from sphinx.application import Sphinx
from sphinx.environment import BuildEnvironment
from sphinx.transforms.post_transforms import SphinxPostTransform
from sphinx.util import docname_join

from kcm_book.reference import manual

GLOSSARY = "book/reference/glossary"
API_REFERENCE = "book/reference/api/"
LABEL = re.compile(r"\(([\w-]+)\)=")
LINK = re.compile(
    r'<a [^>]*?href="(?P<page>[\w./-]+)\.html(#[^"]*)?"[^>]*>(?P<text>.*?)</a>', re.DOTALL
)


@cache
def omitted_pages(env: BuildEnvironment) -> dict[str, Path]:
    """Return the source of each omitted page, by its name. Sphinx must have found its pages."""
    return {
        page: path
        for path in Path(env.srcdir, "book").rglob("*")
        if (page := env.path2doc(str(path))) and page not in env.found_docs
        if "/." not in page  # such as Jupyter's checkpoints
    }


@cache
def _omitted_labels(env: BuildEnvironment) -> set[str]:
    sources = (path.read_text(encoding="utf-8") for path in omitted_pages(env).values())
    return {label.lower() for text in sources for label in LABEL.findall(manual.expand(text))}


class UnlinkOmitted(SphinxPostTransform):
    """Replace each reference to an omitted page, or to a label on one, with its text."""

    default_priority = 8  # before MyST warns about them (9)

    def run(self, **kwargs: object) -> None:
        """A link without a label shows its target."""
        for link in list(self.document.findall(pending_xref)):
            if link["reftype"] in ("myst", "doc", "ref") and self._is_omitted(link):
                text = link[0].children or [nodes.Text(link["reftarget"])]
                link.replace_self(nodes.inline("", "", *text))

    def _is_omitted(self, link: pending_xref) -> bool:
        target, omitted = link["reftarget"], omitted_pages(self.env)
        if link["refdomain"] == "doc":  # MyST has already resolved the path
            return target in omitted
        if target.lower() in self.env.domaindata["std"]["anonlabels"]:
            return False
        page = docname_join(self.env.docname, target)
        return page in omitted or target.lower() in _omitted_labels(self.env)


def _unlink_entry(
    app: Sphinx, env: BuildEnvironment, link: pending_xref, text: nodes.Element
) -> nodes.Element | None:
    """Accept an unknown term or Python name if an omitted page may have its entry."""
    omitted = omitted_pages(env)
    if link["reftype"] == "term" and GLOSSARY in omitted:
        return text
    if link.get("refdomain") == "py" and any(page.startswith(API_REFERENCE) for page in omitted):
        return text
    return None


def _unlink_html(
    app: Sphinx, pagename: str, templatename: str, context: dict[str, Any], doctree: object
) -> None:
    """Replace the links that Sphinx does not parse, such as those in badges and outputs."""
    omitted = omitted_pages(app.env)

    def unlink(link: re.Match[str]) -> str:
        return link["text"] if docname_join(pagename, link["page"]) in omitted else link[0]

    if omitted and "body" in context:
        context["body"] = LINK.sub(unlink, context["body"])


def _remove_earlier_pages(app: Sphinx, env: BuildEnvironment) -> None:
    """Remove the omitted pages of an earlier build, which would be published with this one."""
    site = Path(app.outdir)
    for page, source in omitted_pages(env).items():
        if (built := site / f"{page}.html").exists():
            built.unlink()
            (site / "_sources" / source.relative_to(env.srcdir)).unlink(missing_ok=True)
            # These pages link to it too. Sphinx writes those again that it still needs.
            shutil.rmtree(site / "_modules", ignore_errors=True)
            (site / "py-modindex.html").unlink(missing_ok=True)


def setup(app: Sphinx) -> None:
    """Register the transform and the listeners."""
    app.add_post_transform(UnlinkOmitted)
    app.connect("missing-reference", _unlink_entry, priority=950)
    app.connect("html-page-context", _unlink_html)
    app.connect("env-updated", _remove_earlier_pages)
