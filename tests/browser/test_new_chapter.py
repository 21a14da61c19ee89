"""In a new copy, an author adds a chapter and an ordinary notebook, and corrects a word."""

import os
import re
import shutil
import subprocess
import sys

import nbformat
import pytest
from playwright.sync_api import expect

from kcm_lite.workbook.cells import NOTEBOOKS
from tests.browser.conftest import Watched, served
from tests.support.livecell import Reader
from tests.support.notebooks import copy_repository
from tests.support.small_chapters import released_notebooks
from tests.support.tools import ROOT, build_book, code, text, write_notebook

pytestmark = [pytest.mark.book, pytest.mark.full, pytest.mark.usefixtures("built_with_python")]

NAME = "trial_with_a_longer_name"
ID = NAME.replace("_", "-")
CHAPTER = f"{len(NOTEBOOKS) + 1}_{NAME}"
OWN_PAGE = [
    text("title", "# Prices\n\n### Nodes\n\nA node costs $5."),
    code("table", "#| echo: false\nimport os,pandas as pd\npd.DataFrame({'cost':[5]})"),
]
IN_JUPYTER = """
from kcm_lite.notebook import download_manager, download_project, load_work
load_work("../my-work.zip")
download_manager()
download_project()
"""


def run(root, *command, cwd="."):
    environment = os.environ | {"PYTHONPATH": str(root)}
    done = subprocess.run(command, cwd=root / cwd, env=environment, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def make(root, *arguments):
    """Use the environment of this test, and install nothing into it."""
    ready = "lint-js", f"{sys.prefix}/book-ready", f"{sys.prefix}/dev-ready"
    options = [f"--assume-old={target}" for target in ready]
    return run(root, "make", "-s", f"VENV={sys.prefix}", *options, *arguments)


@pytest.fixture(scope="module")
def root(tmp_path_factory):
    root = tmp_path_factory.mktemp("clone")
    copy_repository(root)
    for name in "Makefile", "_config.yml", "_redirects.yml", ".gitignore":
        shutil.copy(ROOT / name, root / name)
    # A new module in mini would also run the in-depth pages, which takes minutes.
    lists = root / "tools/kcm_book/page_lists.py"
    lists.write_text(re.sub(r' +"book/(kubernetes/\d+_|reference/).*\n', "", lists.read_text()))
    for command in ("init", "add .", "-c user.name=a -c user.email=a@b commit --no-gpg-sign -m a"):
        run(root, "git", *command.split())
    make(root, "chapter", f"NAME={NAME}")
    write_notebook(root / "book/2027_trial.ipynb", OWN_PAGE)
    with (root / "_toc.yml").open("a") as toc:
        toc.write("      - file: book/2027_trial\n")
    path = root / "book/3_replicaset.ipynb"
    notebook = nbformat.read(path, as_version=4)
    notebook.cells[0].source += " Corrected."
    nbformat.write(notebook, path)
    (root / "export.log").write_text(make(root, "export"))
    return root


def test_the_export_runs_no_earlier_chapter_and_the_result_passes_the_checks(root):
    log = (root / "export.log").read_text()
    ran = log.partition("Running ")[2].partition("\n")[0].split(", ")
    # A chapter can change the small manager, so the later pages that use it run too.
    assert CHAPTER in ran and {*NOTEBOOKS, "all_52_controllers"}.isdisjoint(ran)
    make(root, "style")
    run(root, sys.executable, "-m", "mypy", "--follow-imports=silent", f"kcm_lite/mini/{NAME}.py")


def test_an_edit_on_the_site_reaches_both_downloads(root, site, context):
    toc = (root / "_toc.yml").read_text()
    selection = f"format: jb-book\nroot: book/2027_trial\nchapters:\n- file: book/{CHAPTER}\n"
    (root / "_toc.yml").write_text(selection)
    for name in ".npm", ".wheels", ".compiled":
        shutil.copytree(site.parent / name, root / "_build" / name, symlinks=True)
    done = build_book(root, PYTHONPATH=str(root))
    (root / "_toc.yml").write_text(toc)
    assert done.returncode == 0, done.stderr

    with served(root / "_build/html") as address:
        watched = Watched(context.new_page(), address)
        reader = Reader(watched)
        watched.open(f"book/{CHAPTER}.html")
        reader.edit(f"{ID}-controller", "= 30", "= 3000")
        work = reader.save_work(root / "my-work.zip")
        watched.page.evaluate("localStorage.clear()")
        watched.page.reload()
        assert reader.cell(f"{ID}-experiment").run().startswith("0 pods are left")
        assert "Loaded 1 edit" in reader.load_work(work)
        watched.page.reload()
        assert reader.cell(f"{ID}-experiment").run().startswith("5 pods are left")
        widget = reader.cell(f"{ID}-widget")
        widget.root.locator(".kcm-toolbar button").first.click()
        expect(widget.root).to_contain_text("peaked at 5", timeout=120_000)
        widget.root.get_by_role("slider").press("Home")
        expect(widget.root).to_contain_text("peaked at 2", timeout=120_000)
        watched.check()

    (root / "reader").mkdir()
    released_notebooks(root / "reader", "1_startup.ipynb")  # its edition lacks the chapter
    run(root, sys.executable, "-c", IN_JUPYTER, cwd="reader")
    (wheel,) = root.glob("reader/dist/my_manager-*.whl")
    for path in wheel, root / "reader/dist/my-operator.zip/my-operator":
        script = f"import sys; sys.path.append({str(path)!r}); from my_manager.{NAME} import *"
        assert run(root, sys.executable, "-c", f"{script}; print({NAME.upper()}_DELAY)") == "3000\n"

    (root / "reader/8_write_an_operator.ipynb").write_text("damaged")
    script = f"from kcm_lite.notebook import *; open_chapter({len(NOTEBOOKS) + 1})"
    run(root, sys.executable, "-m", "IPython", "-c", f"{script}; download_manager()", cwd="reader")
