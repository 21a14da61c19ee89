"""The rules that only keep the pages in ``tools/house_pages.txt`` and the chapters uniform."""

import ast
import posixpath
import re
from collections.abc import Iterator
from itertools import pairwise

from kcm_book.page_lists import CHAPTERS, JUPYTER_NOTICE, WITHOUT_OUTPUTS
from kcm_book.style.book import Book, Page, prose_of, tree_of
from kcm_lite.workbook.cells import Cell

NEEDS_BUILD = re.compile(r"^(```|:::)\{|\{\w+\}`|<!-- generate:", re.MULTILINE)
NOTE = '<p class="kcm-jupyter">'
DARK = re.compile(r"""["'](black|#000|#000000|#333|#333333|#444|#444444)["']""")


def check(book: Book) -> Iterator[str]:
    """Yield the problems."""
    titles: dict[str, str] = {}
    for page in book.house_pages:
        problems = [*_title(page, titles), *_headings(page), *_links(page)]
        if page.path.suffix == ".md":
            problems += _markdown_file(page)
        else:
            problems += [*_opening(page), *_prerequisites(page, book), *_notebook(page)]
        if page.name in CHAPTERS:
            problems += _chapter(page)
        if page.path.name == "glossary.md":
            problems += _glossary(page)
        yield from (f"{page.name}: {problem}" for problem in problems)
        for cell in page.code:
            yield from (f"{page.name}#{cell.id}: {problem}" for problem in _code(cell))


def _title(page: Page, titles: dict[str, str]) -> Iterator[str]:
    if not (match := re.search(r"^# (?:\d\. )?(.*)", page.markdown, re.MULTILINE)):
        yield "start the page with a title, as in '# Title'"
        return
    title = match[1]
    if page.path.parent.name != "api" and titles.setdefault(title, page.name) != page.name:
        yield f"{titles[title]} has the same title, which is all that a search shows; change one"
    words = iter(re.findall(r"\w+", title.lower()))
    in_name = re.sub(r"^\d+[a-z]?_", "", page.path.stem).split("_")
    if page.path.stem != "index" and not all(word in words for word in in_name):
        yield f"keep the words of the file's name in the title {title!r}, in the same order"


def _headings(page: Page) -> Iterator[str]:
    """The build accepts a skipped level, for the sake of an author's own pages."""
    headings = re.findall(r"^(#+) (.*)", prose_of(page.markdown), re.MULTILINE)
    for (above, _), (level, title) in pairwise(headings):
        if len(level) > len(above) + 1:
            yield f"the heading {title!r} skips a level; start it with {above}#"


def _links(page: Page) -> Iterator[str]:
    """The site would also resolve a link without its suffix, but JupyterLab would not."""
    links = re.findall(r"\]\(([\w./-]+)[#)]", prose_of(page.markdown))
    links += re.findall(r'<a href="([\w./]+)">save your work', page.markdown)
    for link in links:
        if not (page.path.parent / link).exists():
            yield f"there is no file {link}; link to the page's source, with its suffix"


def _markdown_file(page: Page) -> Iterator[str]:
    has_note = f"\n\n{NOTE}" in page.markdown
    needs_build = NEEDS_BUILD.search(page.markdown)
    if needs_build and not has_note:
        yield f"JupyterLab cannot show {needs_build[0]!r}; say so in a paragraph {NOTE}...</p>"
    elif has_note and not needs_build:
        yield f"JupyterLab can show all of this page; remove the paragraph {NOTE}"


def _opening(page: Page) -> Iterator[str]:
    is_home = page.address == "book/index"  # its animation comes first, and it is quick to read
    opening = "\n\n".join(page.texts[: 2 if is_home else 1])
    if f"<!-- launch-links -->\n\n{JUPYTER_NOTICE}" not in opening:
        yield "copy <!-- launch-links --> and the note below it from another page's first cell"
    if not is_home and not re.search(r"\d+ minutes", opening):
        yield "give a reading time in the first cell, as in '10 minutes.'"


def _prerequisites(page: Page, book: Book) -> Iterator[str]:
    listed = re.search(r"Prerequisites:(.*?)(?:\.\s|;|$)", "".join(page.texts[:1]), re.DOTALL)
    if not listed and page.path.parent.name == "kubernetes":
        yield "add 'Prerequisites: ...' to the first cell"
    later = book.toc[book.toc.index(page.address) :] if page.address in book.toc else []
    for link in re.findall(r"\]\(([\w./]+)\.ipynb", listed[1] if listed else ""):
        if posixpath.normpath(f"{page.address}/../{link}") in later:
            yield f"its prerequisite {link} comes later; change their order in _toc.yml"


def _notebook(page: Page) -> Iterator[str]:
    for prose in map(prose_of, page.texts):
        prose = prose.replace("\\$", "")
        formulas = "$".join(re.findall(r"\$([^$]*)\$", prose))
        if prose.count("$") % 2 or re.search(r"[a-z]{3,} [a-z]{2,}", formulas):
            excerpt = prose[prose.index("$") :][:30]
            yield f"JupyterLab can take {excerpt!r} for a formula; put the dollar in backticks"
    if sum("opening" in cell.tags for cell in page.code) > 1:
        yield "only one figure can open a page; remove the tag opening from the others"
    if page.name in WITHOUT_OUTPUTS and any(c.get("outputs") for c in page.notebook["cells"]):
        yield "this page is stored without outputs; run make export"


def _chapter(page: Page) -> Iterator[str]:
    ending = [cell.tags[:1] for cell in page.code if cell.source.strip()][-2:]
    if ending != [("scratch",), ("download",)] or "<!-- save-work -->" not in page.markdown:
        yield "end the chapter with its scratch cell and 'Save your work'; move other cells up"


def _glossary(page: Page) -> Iterator[str]:
    body = page.markdown.partition(":::{glossary}\n")[2].partition(":::")[0]
    entries = [entry.partition("\n") for entry in body.strip().split("\n\n")]
    for term, _, meaning in entries:
        if not re.fullmatch(
            r"  [^.]*[\u4e00-\u9fff].* See \[.+\]\(.+\.(ipynb|md)(#.+)?\)\.", meaning
        ):
            yield f"define {term} on one indented line: 'CHINESE TERM. Meaning. See [Page](FILE).'"
    for first, second in pairwise(term for term, _, _ in entries):
        if first.lower() >= second.lower():
            yield f"{second} follows {first}; sort the terms"


def _code(cell: Cell) -> Iterator[str]:
    match tree_of(cell).body:
        case [*_, ast.Expr(ast.Constant())]:
            yield "Jupyter would display the string at the end of this cell; make it a comment"
    if color := DARK.search(re.sub(r"""font["']?[=:] ?\{[^}]*\}""", "", cell.source)):
        yield f"{color[1]} is invisible in the dark theme; take a color from PALETTE"
    if "opening" in cell.tags and not re.search(r"question=|^explore\(", cell.source, re.MULTILINE):
        yield "the widget that opens a page asks a question; pass question=..."
    for node in ast.walk(tree_of(cell)):
        match node:
            case ast.Call(ast.Name("captioned" | "Explorer")) if not _has_caption(node):
                yield "give the figure a caption that states its finding in a full sentence"


def _has_caption(call: ast.Call) -> bool:
    named = [keyword.value for keyword in call.keywords if keyword.arg == "caption"]
    return any(
        isinstance(value, ast.Lambda | ast.Name)  # it follows the controls
        or re.search(r"""\w+ .*\.['"]$""", ast.unparse(value))
        for value in named or call.args[1:2]
    )
