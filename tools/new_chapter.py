"""Write a short chapter that already works, and add it to ``_toc.yml``."""

import argparse
import keyword
import re
import sys
from pathlib import Path
from string import Template

import nbformat
import yaml
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook

from kcm_book.export.chapters import find_chapters
from kcm_book.page_lists import JUPYTER_NOTICE, ROOT
from kcm_lite.notebook.package import toolkit
from kcm_lite.workbook import editions
from kcm_lite.workbook.cells import CellError, read_cells

TEMPLATE = Path(__file__).with_suffix(".yaml")
KERNEL = {"display_name": "Python 3", "language": "python", "name": "python3"}
MAX_LENGTH = 24
"""With a longer name, the template's code would exceed 88 columns."""


def add_chapter(root: Path, title: str) -> Path:
    """Write the notebook and its line in ``_toc.yml``, and return the notebook's path.

    Raises:
        CellError: The name cannot be used. No file has changed.
    """
    chapters = find_chapters(root / "book")
    number = len(chapters) + 1
    title = title.strip().removeprefix(f"{number}_").replace("_", " ").replace("-", " ")
    name = re.sub(" +", "_", title.lower())
    is_name = re.fullmatch(r"[a-z][a-z0-9_]*", name) and not keyword.iskeyword(name)
    if not is_name or len(name) > MAX_LENGTH:
        raise CellError(
            f"NAME: {title!r} cannot name a module. Use up to {MAX_LENGTH} ASCII letters, digits "
            "and spaces, starting with a letter, as in: make chapter NAME=cleanup\n"
            f"The chapter gets the next free number, {number}."
        )
    path = root / f"book/{number}_{name}.ipynb"
    taken = {*(cell.module for cell in read_cells(root / "book")), *toolkit.sources()}
    taken |= {chapter.partition("_")[2] for chapter in chapters}
    if name in taken or path.exists():
        raise CellError(f"NAME: a module or a notebook is already named {name}. Choose another.")
    toc = _with_line((root / "_toc.yml").read_text(encoding="utf-8"), f"book/{path.stem}")
    notebook = _notebook(number, name, title[0].upper() + title[1:])
    path.write_text(f"{nbformat.writes(notebook)}\n", encoding="utf-8", newline="\n")
    (root / "_toc.yml").write_text(toc, encoding="utf-8", newline="\n")
    return path


def _with_line(toc: str, page: str) -> str:
    """Add a page after the last chapter and its sections. Editing the text keeps its comments."""
    if re.search(rf"file: {page}\b", toc):
        return toc
    toc = toc.rstrip("\n") + "\n"
    entries = list(re.finditer(r"^( *)- file: book/\d+_.*\n(\1 .*\n)*", toc, re.MULTILINE))
    if not entries:
        raise CellError(f"_toc.yml has no chapter. Add the line '- file: {page}', and try again.")
    last = entries[-1]
    return f"{toc[: last.end()]}{last[1]}- file: {page}\n{toc[last.end() :]}"


def _notebook(number: int, name: str, title: str) -> object:
    text = Template(TEMPLATE.read_text(encoding="utf-8")).substitute(
        number=number, name=name, NAME=name.upper(), title=title, notice=JUPYTER_NOTICE
    )
    cells = []
    for entry in yaml.safe_load(text):
        cell = new_code_cell(entry["code"]) if "code" in entry else new_markdown_cell(entry["text"])
        cell.id = f"{name.replace('_', '-')}-{entry['id']}"
        if "tags" in entry:
            cell.metadata.tags = entry["tags"]
        cells.append(cell)
    metadata = {"kcm_lite": {"edition": editions.current().stamp}, "kernelspec": KERNEL}
    return new_notebook(cells=cells, metadata=metadata)


def main() -> None:
    """Run the command."""
    parser = argparse.ArgumentParser(description="Add a chapter to the first part.")
    parser.add_argument("name", help="its title, which also names its module, such as cleanup")
    try:
        path = add_chapter(ROOT, parser.parse_args().name)
    except CellError as error:
        sys.exit(str(error))
    print(f"Wrote {path.relative_to(ROOT)}, and added it to _toc.yml.")
    print("Run make export now, and again after you edit it in make lab. See AUTHORING.md.")


if __name__ == "__main__":
    main()
