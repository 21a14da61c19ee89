"""An author can publish some of the book's pages, and pages of their own."""

import json
import re
import shutil

import pytest
from playwright.sync_api import expect

from tests.browser.conftest import Watched, built_pages, served
from tests.browser.links import dead_links
from tests.support.definitions import starting_with
from tests.support.livecell import Cell, Reader
from tests.support.tools import ROOT, build_book

pytestmark = [pytest.mark.book, pytest.mark.usefixtures("built_with_python")]

TOC = """
format: jb-book
root: book/index
chapters:
  - file: book/summary
  - file: book/3_replicaset.ipynb
  - glob: book/5_*
  - file: book/reference/common_questions
"""
OWN_PAGE = """# My course

Skip [Jobs](4_job.ipynb), [latency](#scenario-fault-latency), {doc}`startup <1_startup>`,
{term}`informer` and {py:class}`~kcm_lite.sim.Cluster`. Read [this](3_replicaset.ipynb).
"""
EARLIER = ["book/4_job.html", "book/glossary.html", "_sources/book/4_job.ipynb", "py-modindex.html"]


def test_the_built_site_runs_a_cell(site, watched):
    """The Pages workflow runs this test, so it must pass with any ``_toc.yml``."""
    for path in built_pages(site):
        if 'class="kcm-live-cell' in (site / path).read_text(encoding="utf-8"):
            watched.page.goto(watched.origin + path)
            plain = watched.page.locator('.cell:has(.kcm-editor:visible) [data-header=""]')
            if plain.count():
                cell = Cell(watched.page, {"id": plain.first.get_attribute("data-id")})
                assert "1048576" in cell.run("print(2**20)")
                return
            assert watched.page.locator(".kcm-editor").count(), "the page's scripts have not run"
    pytest.skip("no page has an example to run")


def test_a_selection_builds_and_runs_without_dead_links(site, context, tmp_path):
    shutil.copytree(ROOT / "book", tmp_path / "book")
    shutil.copy(ROOT / "_config.yml", tmp_path)
    shutil.copy(ROOT / "_redirects.yml", tmp_path)
    (tmp_path / "tools").symlink_to(ROOT / "tools")
    (tmp_path / "_toc.yml").write_text(TOC)
    (tmp_path / "book/summary.md").write_text(OWN_PAGE)  # an old address of another page
    for cache in site.parent.glob(".*/"):  # the downloads and the executed notebooks
        if cache.name != ".doctrees":
            shutil.copytree(cache, tmp_path / "_build" / cache.name, symlinks=True)
    built = tmp_path / "_build/html"
    for name in EARLIER:
        (built / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(site / name, built / name)

    done = build_book(tmp_path, KCM_LITE_REPOSITORY="https://github.com/someone/kcm-lite")
    assert done.returncode == 0, done.stderr
    assert dead_links(built) == []
    assert [name for name in EARLIER if (built / name).exists()] == []
    names = (built / "_static/search_names.js").read_text().partition("=")[2].removesuffix(";")
    assert json.loads(names)["functions"] == json.loads(names)["terms"] == []
    sections = (built / "_static/search_sections.js").read_text()
    pages = set(re.findall(r'"href": "book/(\w+)', sections))
    assert pages == {"index", "3_replicaset", "5_deployment"}

    with served(built) as address:
        watched = Watched(context.new_page(), address)
        reader, article = Reader(watched), watched.page.locator("article")
        watched.open("book/summary.html")
        expect(article).to_contain_text("Skip Jobs, latency, startup, informer and Cluster.")
        expect(article.locator("p a")).to_have_text(["this"])
        icon = watched.page.locator(".fa-github")
        assert "svg" in icon.evaluate("(icon) => getComputedStyle(icon, '::before').maskImage")
        watched.open("book/reference/common_questions.html")
        groups = [re.compile(start) for start in ("^Using", "^Repl", "^Depl")]
        expect(article.locator("h2")).to_have_text(groups)
        watched.open("search.html?q=how+do+I+go+back+to+the+previous+version")
        first = watched.page.locator("#search-results li").first
        expect(first).to_contain_text("How do I roll back to the previous version?")
        reader.open(3, python=False)
        reader.edit(*starting_with("create_pods", "count -= 1", "slow-start"))
        reader.open(5)
        assert reader.cell("deployment-why").run() == "{'app:1': 9}\n"
        headings = reader.choose("Progress").locator("h3")
        expect(headings).to_have_text([re.compile("ReplicaSet"), re.compile("Deployment")])
        watched.check()
