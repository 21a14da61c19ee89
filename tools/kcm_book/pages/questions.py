"""Give the search page the text with which ``web/search/questions.mjs`` answers a question.

That is the prose of each section of chapters 1 to 6, and the page "Common questions". For example,
"How do I roll back to the previous version?" links to "Revisions", so it is stored with that
section. A reader then finds the section by words that the chapter itself does not use.
A section of any other page is included only if a common question links to it.
"""

import json
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from docutils import nodes
from sphinx.addnodes import index, pending_xref
from sphinx.application import Sphinx
from sphinx.environment import BuildEnvironment
from sphinx.util.nodes import clean_astext, traverse_parent

from kcm_book.pages import live, search, selection

PAGE = search.QUESTIONS
SECTIONS = "search_sections.js"
ROUTINE = {
    "exercise",
    "exercises",
    "in-the-go-source",
    "save-your-work",
    "test-your-manager",
    "what-kubernetes-adds",
    "your-own-experiments",
}
"""The sections that every chapter has, and that explain nothing."""


def drop_omitted(app: Sphinx, doctree: nodes.document) -> None:
    """Remove each question, and each group of them, that links only to omitted pages."""
    if app.env.docname != PAGE:
        return
    app.env.note_reread()  # _toc.yml or a chapter's heading can change without this page
    _, *sections = doctree.findall(nodes.section)
    for section in sections:
        pages = {link["reftarget"] for link in section.findall(pending_xref)}
        if pages and pages.issubset(selection.omitted_pages(app.env)):
            section.parent.remove(section)


def index_as_faq(app: Sphinx, doctree: nodes.document) -> None:
    """Make the page the first result for "FAQ". JupyterLab could not show a directive for that."""
    if app.env.docname == PAGE:
        section = next(doctree.findall(nodes.section))
        section.append(index(entries=[("single", "FAQ", section["ids"][0], "main", None)]))


def _section_of(node: nodes.Element) -> Any:
    return next(iter(traverse_parent(node, nodes.section)))


def _questions(env: BuildEnvironment) -> dict[tuple[str, str], list[tuple[str, str]]]:
    """Return the questions with their answers, by the page and the heading that they link to."""
    found = defaultdict(list)
    if PAGE in env.found_docs:
        for link in env.get_doctree(PAGE).findall(pending_xref):
            question = _section_of(link)[0].astext()
            answer = link.parent.astext().partition(" See ")[0]
            found[link["reftarget"], link.get("reftargetid")].append((question, answer))
    return found


def _sections(env: BuildEnvironment) -> Iterator[dict[str, object]]:
    questions = _questions(env)
    pages = search.TEACHING | {page for page, _ in questions}
    for page in sorted(pages & env.found_docs):
        for section in env.get_doctree(page).findall(nodes.section):
            anchor = section["ids"][0]
            asked = questions[page, section.get("slug")]
            if not asked and (page not in search.TEACHING or anchor in ROUTINE):
                continue
            paragraphs = section.findall(nodes.paragraph)
            yield {
                "href": f"{page}.html#{anchor}",
                "chapter": env.titles[page].astext(),
                "title": section[0].astext(),
                "text": [clean_astext(p) for p in paragraphs if _section_of(p) is section],
                "questions": asked,
            }


def add_to_search_page(
    app: Sphinx, pagename: str, templatename: str, context: dict[str, Any], doctree: object
) -> None:
    """Write the sections, and load them. A site without the bundles has only Sphinx's results."""
    if pagename == "search" and live.is_there(app):
        script = f"var kcmSections = {json.dumps(list(_sections(app.env)))};"
        Path(app.outdir, "_static", SECTIONS).write_text(script, encoding="utf-8")
        app.add_js_file(SECTIONS)
        app.add_js_file("live/questions.js", loading_method="defer")


def setup(app: Sphinx) -> None:
    """Register the listeners."""
    app.connect("doctree-read", drop_omitted, priority=400)  # before Sphinx lists the headings
    app.connect("doctree-read", index_as_faq)
    app.connect("html-page-context", add_to_search_page)
