"""Rank search results: first the page that explains a term, and the API reference last.

Sphinx gives the same score to every page that contains a word. The glossary already says which
section explains each term, so its links become index entries, which Sphinx ranks highest.

Sphinx can find neither a Go function that a page knows only by its Python name, nor a part of a
Chinese word, and it splits a flag into common words. The search page therefore gets its own list of
each, which ``search_scorer.js`` reads. It also gets the words that chapters 1 to 6 define in bold.

Sphinx also removes HTML tags without leaving a space, so the options 1, 2 and 4 of a menu would
become the word 124. The index and the snippets therefore omit controls, and keep blocks apart.
``kcm_quotes.js`` chooses each snippet, and with it the section that the result opens.
"""

import json
import re
from collections import Counter, defaultdict
from functools import cache
from html import escape
from pathlib import Path
from posixpath import dirname, normpath
from typing import Any

from bs4 import BeautifulSoup
from docutils import nodes
from sphinx import addnodes
from sphinx.application import Sphinx
from sphinx.builders.html import StandaloneHTMLBuilder
from sphinx.config import Config
from sphinx.search.en import SearchEnglish
from sphinx.util.nodes import traverse_parent

from kcm_book.pages import part_one, selection
from kcm_book.reference import go_names
from kcm_lite.notebook.calls.names import go_functions

GLOSSARY = f"{selection.GLOSSARY}.md"
ENTRY = re.compile(
    r"^(?P<term>\S.*)\n  .*See \[[^\]]+\]\((?P<page>[\w./]+)\.\w+(#(?P<slug>[\w-]+))?\)\.$",
    re.MULTILINE,
)

CHINESE = re.compile(r"^(?P<term>\S.*)\n  (?P<chinese>[^.]*[\u4e00-\u9fff][^.]*)\.", re.MULTILINE)
FLAG = re.compile(r"(?<![\w-])--[a-z][\w-]*")
NAMES = "search_names.js"
QUESTIONS = "book/reference/common_questions"
TEACHING = set(part_one.PAGES[:6])
"""The chapters whose definitions come first, even if a later page says more about a term."""

CONTROLS = ".kcm-controls, .kcm-film, button, form, label, select"
"""Selects the controls, including the players, whose scripts decide which text they show."""
UNSEEN = "[hidden], .expanded, annotation, br, desc, noscript, script, style, title"
MARKS = ".colon, .headerlink, .viewcode-link"
SOLUTIONS = ".tag_book-version, .tag_solution"
BLOCKS = (
    "caption, dd, div, dt, figcaption, h1, h2, h3, h4, h5, h6, li, p, pre, summary, td, text, th"
)
"""Selects the elements that end a word, including the labels of a drawing."""


def names_of(term: str) -> list[str]:
    """Split a glossary term such as "PodDisruptionBudget (PDB)" into its names."""
    return re.split(r" \(|, ", term.removesuffix(")"))


def index_glossary_terms(app: Sphinx, doctree: nodes.document) -> None:
    """Add an index entry for each glossary term that links to this page."""
    glossary = Path(app.srcdir, GLOSSARY)
    section = next(doctree.findall(nodes.section), None)
    if section is None or not glossary.exists():
        return
    app.env.note_dependency(str(glossary))
    # MyST warns about a link to a heading that does not exist.
    sections = doctree.findall(nodes.section)
    anchors = {each["slug"]: each["ids"][0] for each in sections if "slug" in each}
    entries = [
        ("single", name, anchors.get(entry["slug"], ""), "main", None)
        for entry in ENTRY.finditer(glossary.read_text(encoding="utf-8"))
        if normpath(f"{dirname(GLOSSARY)}/{entry['page']}") == app.env.docname
        for name in names_of(entry["term"])
    ]
    section.append(addnodes.index(entries=entries))


def index_go_names(app: Sphinx, doctree: nodes.document) -> None:
    """Add an index entry for each Go function that a chapter of the first part links to."""
    if app.env.docname not in part_one.PAGES:
        return
    for link in list(doctree.findall(nodes.reference)):
        if link.get("refuri", "").partition("#")[0].endswith(".go"):
            section = next(iter(traverse_parent(link, nodes.section)))
            name = link.astext().rpartition(".")[2]
            if not name[1:].islower():  # Run or Done alone would match other queries
                entry = ("single", name, section["ids"][0], "main", None)
                section.append(addnodes.index(entries=[entry]))


def bold_terms(app: Sphinx) -> dict[str, tuple[str, str]]:
    """Return the page and the section that first has each term in bold, except in a summary."""
    places: dict[str, tuple[str, str]] = {}
    for page in sorted(TEACHING & app.env.found_docs):
        for bold in app.env.get_doctree(page).findall(nodes.strong):
            anchor = next(iter(traverse_parent(bold, nodes.section)))["ids"][0]
            if re.fullmatch("[a-z -]+", bold.astext()) and anchor != "what-you-have-built":
                places.setdefault(bold.astext(), (page, anchor))
    return places


def pages_by_flag(app: Sphinx) -> dict[str, list[str]]:
    """Return the pages that mention each flag, starting with the one that does so most often."""
    mentions: dict[str, Counter[str]] = defaultdict(Counter)
    for page in sorted(app.env.found_docs):
        for flag in FLAG.findall(Path(app.env.doc2path(page)).read_text(encoding="utf-8")):
            mentions[flag][page] += 1
    return {flag: [page for page, _ in pages.most_common()] for flag, pages in mentions.items()}


def write_names(app: Sphinx, error: Exception | None) -> None:
    """Write the lists of Go names, terms and flags, with the places that they lead to."""
    glossary = Path(app.srcdir, GLOSSARY)
    if error or app.builder.format != "html" or not glossary.exists():
        return
    functions = []
    for row in go_functions():
        page, anchor = go_names.place(row)
        if page not in app.env.found_docs:
            page, anchor = go_names.place_in_table(row)
        if page not in app.env.found_docs:
            continue
        python = ", ".join(go_names.python_names(row))
        about = f"in Python, {python}" if row.file and python else row.note.replace("`", "")
        functions.append({"name": row.full_name, "about": about, "page": page, "anchor": anchor})
        for keyword in row.keywords:
            about = f"see {row.name}. {row.note.replace('`', '')}"
            entry = {"name": keyword, "about": about, "page": page, "anchor": anchor}
            functions.append(entry)
    anchors = app.env.domaindata["std"]["objects"]
    terms = [
        {
            **entry.groupdict(),
            "names": names_of(entry["term"]),
            "anchor": anchors["term", entry["term"]][1],
        }
        for entry in CHINESE.finditer(glossary.read_text(encoding="utf-8"))
        if selection.GLOSSARY in app.env.found_docs
    ]
    content = json.dumps(
        {
            "functions": functions,
            "terms": terms,
            "flags": pages_by_flag(app),
            "bold": bold_terms(app),
        }
    )
    Path(app.outdir, "_static", NAMES).write_text(f"var kcmNames = {content};", encoding="utf-8")


def load_names(
    app: Sphinx, pagename: str, templatename: str, context: dict[str, Any], doctree: object
) -> None:
    """Load those lists on the search page, and what it needs for its snippets."""
    if pagename != "search":
        return
    omitted = f"{CONTROLS}, {UNSEEN}, {MARKS}, {SOLUTIONS}"
    selectors = json.dumps({"omitted": omitted, "blocks": BLOCKS})
    app.add_js_file(None, body=f"var kcmSelectors = {selectors};")
    app.add_js_file("kcm_quotes.js")
    if Path(app.srcdir, GLOSSARY).exists():
        app.add_js_file(NAMES)


def searchable_text(html: str) -> str:
    """Return the words of some HTML, without those of its controls."""
    fragment = BeautifulSoup(html, "html.parser")
    for control in fragment.select(CONTROLS):
        control.replace_with(" ")
    for block in fragment.select(BLOCKS):
        block.insert_after(" ")
    return fragment.get_text()


def introduction_of(doctree: nodes.document) -> nodes.document:
    """Return a copy of a page without the sections below its title."""
    copy = doctree.deepcopy()
    _, *sections = copy.findall(nodes.section)
    for section in sections:
        section.parent.remove(section)
    return copy


def index_without_controls(app: Sphinx) -> None:
    """Give the indexer `searchable_text` in place of raw HTML. Sphinx has no event for this."""
    if not isinstance(app.builder, StandaloneHTMLBuilder):
        return
    index_page = app.builder.index_page

    def index(pagename: str, doctree: nodes.document, title: str) -> None:
        if pagename == QUESTIONS:  # a question leads to the section that it links to instead
            doctree = introduction_of(doctree)
        originals = [(raw, raw.children) for raw in doctree.findall(nodes.raw)]
        for raw, _ in originals:
            raw.children = [nodes.Text(escape(searchable_text(raw.astext()), quote=False))]
        index_page(pagename, doctree, title)
        for raw, children in originals:  # the page is written afterward
            raw.children = children

    app.builder.index_page = index  # type: ignore[method-assign]


def use_scorer(app: Sphinx, config: Config) -> None:
    """Replace Sphinx's default weights."""
    config.html_search_scorer = str(Path(__file__).with_name("search_scorer.js"))


class English(SearchEnglish):
    """Sphinx's English, which would otherwise stem the same words again for every page."""

    def init(self, options: dict[str, str]) -> None:
        """Create the stemmer, with a cache."""
        super().init(options)
        self.stemmer.stemWord = cache(self.stemmer.stemWord)


def setup(app: Sphinx) -> None:
    """Register the listeners."""
    app.add_search_language(English)
    app.connect("config-inited", use_scorer)
    app.connect("builder-inited", index_without_controls)
    app.connect("doctree-read", index_glossary_terms)
    app.connect("doctree-read", index_go_names)
    app.connect("html-page-context", load_names)
    app.connect("build-finished", write_names)
