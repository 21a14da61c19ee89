"""Say which pages the tools maintain. They leave an author's ordinary pages as they are.

python -m tools.pages GROUP  # prints the paths, for the Makefile
"""

from __future__ import annotations

import argparse
from pathlib import Path

from kcm_lite._workbook.cells import NOTEBOOKS, OPERATOR_CHAPTERS

ROOT = Path(__file__).resolve().parents[1]
LIST = Path(__file__).with_name("house_pages.txt")
LISTED = LIST.read_text(encoding="utf-8").splitlines()[1:]
CHAPTERS = [f"book/{name}.ipynb" for name in NOTEBOOKS]
HOUSE_PAGES = list(dict.fromkeys([*CHAPTERS[: max(OPERATOR_CHAPTERS)], *filter(None, LISTED)]))
"""The pages that follow the house style."""
WITH_OUTPUTS = [
    *CHAPTERS,
    "book/kubernetes/00a_follow_the_calls.ipynb",
    "book/guides/use_the_python_library.ipynb",
]
OTHERS = [page for page in HOUSE_PAGES if page not in CHAPTERS and (ROOT / page).exists()]
WITHOUT_OUTPUTS = [page for page in OTHERS if page.endswith(".ipynb") and page not in WITH_OUTPUTS]
JUPYTER_NOTICE = (
    '<p class="kcm-jupyter">In JupyterLab, start with <b>Run &gt; Run All Cells</b>, '
    "also after a kernel restart. On Binder, "
    "<b>your files are deleted</b> after 20 idle minutes, even while you read, so "
)
GROUPS = {
    "chapters": CHAPTERS,
    "others": OTHERS,
    "with-outputs": WITH_OUTPUTS,
    "without-outputs": WITHOUT_OUTPUTS,
}

if __name__ == "__main__":
    parser = argparse.ArgumentParser(description="Print the paths of a group of pages.")
    parser.add_argument("group", choices=GROUPS)
    print(*GROUPS[parser.parse_args().group])
