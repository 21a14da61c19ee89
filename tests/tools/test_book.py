"""The Sphinx extension, on a tiny book: what is on the page, and what fails the build."""

import ast
import json
import re
from html import unescape
from pathlib import Path
from typing import Any

import msgspec
import pytest
from bs4 import BeautifulSoup
from docutils import nodes
from docutils.core import publish_doctree
from nbformat import NotebookNode, from_dict
from sphinx.errors import ConfigError

import kcm_lite
from kcm_book.pages import cells, checks, questions, repository
from kcm_book.pages.navigation import share_navigation
from kcm_book.reference import api
from kcm_lite.workbook.cells import code_of
from tests.support.tools import INDEX, PAGE, build_book, code, lay_book, text, write_notebook

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The tiny book, built with a public repository that is known."""
    root = lay_book(tmp_path_factory.mktemp("book"))
    (root / "book/guides").mkdir()
    (root / "book/guides/edit_and_export_the_code.md").write_text(
        "# Edit the code\n\n![a](<../my é.SVG>)\n\n*A `caption`.*\n\n"
        "![b](../dark.svg)\n\n*Only* prose.\n",
        encoding="utf-8",
    )
    (root / "book/my é.SVG").write_text("<svg/>")
    (root / "book/dark.svg").write_text(
        "<svg><style>@media (prefers-color-scheme) {}</style></svg>"
    )
    with (root / "_toc.yml").open("a") as toc:
        toc.write("- file: book/guides/edit_and_export_the_code\n")
    done = build_book(root, KCM_LITE_REPOSITORY="https://github.com/someone/kcm-lite")
    assert done.returncode == 0, done.stderr
    return root / "_build/html"


@pytest.fixture(scope="module")
def page(site: Path) -> str:
    return (site / "book/page.html").read_text(encoding="utf-8")


def specs(page: str, kind: str) -> list[dict[str, Any]]:
    """The data of the page's figures or Explorers."""
    figures = re.findall(rf'<figure class="{kind}">(.*?)</figure>', page, re.DOTALL)
    found = [re.search(r'<script type="application/json">(.*?)</script>', f) for f in figures]
    return [json.loads(match[1]) for match in found if match]


# What is on the page


def test_an_exported_cell_has_a_badge_instead_of_its_directive(page: str) -> None:
    badge = re.search(r'<p class="kcm-export">(.*?)</p>', page)
    assert badge is not None
    assert re.sub("<.*?>", "", badge[1]) == "exported to kcm_lite/room/thing.py"
    assert "github.com/someone/kcm-lite/blob/main/kcm_lite/room/thing.py" in badge[1]
    assert 'href="guides/edit_and_export_the_code.html"' in badge[1]
    assert "#| export" not in page and "#|" not in page
    assert page.count('class="kcm-export"') == 1
    assert '<pre><span></span><span class="k">def</span>' in page, "no blank lines are left on top"


def test_an_image_has_its_caption_a_plain_name_and_its_own_dark_colors(site: Path) -> None:
    path = site / "book/guides/edit_and_export_the_code.html"
    page = BeautifulSoup(path.read_text(encoding="utf-8"), "html.parser")
    assert [each.text for each in page.select(".kcm-image figcaption p")] == ["A caption."]
    assert [each["alt"] for each in page.select("article img.dark-light")] == ["b"]
    address = str(page.select(".kcm-image img")[0]["src"])
    assert re.fullmatch(r"[\w./]+\.svg", address, re.ASCII)
    assert (path.parent / address).exists()


def test_long_names_in_a_table_break_between_their_parts(page: str) -> None:
    codes = re.findall(r"<code.*?</code>", page[page.index("<table") : page.index("</table>")])
    parts = [[unescape(re.sub("<.*?>", "", p)) for p in c.split("<wbr>")] for c in codes]
    assert parts == [["pkg/", "sync.", "go"], ["sync", "Job"], ["a < b"], ["make up"]]


def test_old_addresses_lead_to_the_page_and_keep_what_follows_them(site: Path) -> None:
    """The section and an Explorer's settings stand behind a page's address."""
    for old, new in {"book/old": "page.html", "index": "book/index.html"}.items():
        text = (site / f"{old}.html").read_text(encoding="utf-8")
        assert f'location.replace("{new}" + location.search + location.hash)' in text
        assert f'<a href="{new}">' in text
    assert not (site / "book/x.html").exists(), "its new page is not in this book"


def test_a_figure_is_data_in_the_page(page: str) -> None:
    captioned, plain = specs(page, "kcm-figure")
    assert captioned["data"] == [{"y": [1, 2], "type": "scatter"}]
    assert "<figcaption>It &lt;grows&gt;.</figcaption>" in page
    assert 'aria-label="It &lt;grows&gt;." style="height: 380px"' in page
    assert 'aria-label="Untitled &amp; plain" style="height: 250px"' in page
    assert plain["layout"]["title"]["text"] == "Untitled & plain"


def test_a_figure_cannot_end_its_script(page: str) -> None:
    assert specs(page, "kcm-figure")[0]["layout"]["title"]["text"] == "</script>"


def test_a_figure_leaves_most_of_its_template_behind(page: str) -> None:
    layout = specs(page, "kcm-figure")[0]["layout"]
    assert list(layout["template"]) == ["layout"]
    assert len(layout["template"]["layout"]["colorway"]) == 10
    assert len(json.dumps(layout)) < 2000


def test_an_explorer_has_form_fields_with_labels(page: str) -> None:
    assert (
        '<label><span>how many</span><input type="range" min="0" max="4" step="1" value="2" '
        'autocomplete="off" aria-valuetext="2 ms">' in page
    )
    assert (
        '<label><span>mode</span><select autocomplete="off"><option selected>lines</option>'
        "<option>markers</option></select></label>" in page
    )
    assert "<figcaption>More is &lt;more&gt;.</figcaption>" in page
    assert '<pre class="kcm-readout" role="status">2 by lines\nsecond line</pre>' in page


def test_an_explorer_has_a_point_for_every_choice(page: str) -> None:
    spec, text_only = specs(page, "kcm-explorer")
    assert len(spec["points"]) == 10
    point = spec["points"][3 * 2 + 1]  # n = 3, mode = markers
    assert point["readout"].startswith("3 by markers")
    assert spec["traces"][point["data"][0]]["y"] == [3, 6]
    assert [layout["height"] for layout in spec["layouts"]] == [300]
    assert list(spec["template"]) == ["layout"]
    assert [point["readout"] for point in text_only["points"]] == ["only text: a", "only text: b"]


def test_an_explorer_without_figure_has_no_plot(page: str) -> None:
    last = page.rindex('<figure class="kcm-explorer">')
    assert 'class="kcm-plot"' not in page[last:]


def test_formulas_are_mathml(page: str) -> None:
    assert re.search(r"<math [^>]*>\s*<mfrac>\s*<mi>a</mi>", page)
    assert re.search(r'<span class="kcm-formula"><math [^>]*display="block"', page)


def test_nothing_comes_from_another_site(site: Path) -> None:
    for path in [*(site / "book").glob("*.html"), site / "search.html"]:
        content = path.read_text(encoding="utf-8")
        loaded = re.findall(r'<(?:script|img|iframe)\b[^>]*?\bsrc="([^"]*)"', content)
        loaded += re.findall(
            r'<link\b[^>]*?rel="(?:stylesheet|icon|preload)"[^>]*?href="([^"]*)"', content
        )
        assert loaded
        assert not [address for address in loaded if re.match(r"(?:[a-z]+:)?//", address)]
        assert "mathjax" not in content.lower().replace("mathjax_ignore", "")
        assert "sphinx-thebe.js" not in " ".join(loaded)
    assert (site / "_static/plotly.min.js").stat().st_size > 1_000_000


def test_expected_errors_and_tables_are_text(page: str) -> None:
    assert "ZeroDivisionError: division by zero\npod    n\nweb-1  2\n" in page
    assert "Traceback" not in page


def test_output_that_the_kernel_cut_is_whole(page: str) -> None:
    assert "one line\nanother\n\nlast\n" in page


def test_only_pieces_of_one_stream_that_follow_each_other_are_joined() -> None:
    def out(text: str, name: str = "stdout") -> NotebookNode:
        whole: NotebookNode = from_dict({"output_type": "stream", "name": name, "text": text})
        return whole

    plot = from_dict({"output_type": "display_data", "data": {}, "metadata": {}})
    pieces = [out("a"), out("b"), out("c", "stderr"), out("d"), plot, out("e")]
    assert cells.join_streams(pieces) == [out("ab"), out("c", "stderr"), out("d"), plot, out("e")]
    assert cells.join_streams([]) == []


def test_the_version_is_on_every_page(site: Path) -> None:
    pages = [path.read_text(encoding="utf-8") for path in (site / "book").rglob("*.html")]
    pages = [page for page in pages if 'http-equiv="refresh"' not in page]  # forwards from old ones
    assert len(pages) == 3
    for page in pages:
        assert f"kcm-lite {kcm_lite.__version__};" in page


def test_launch_links_stand_under_the_title(page: str) -> None:
    links = re.search(
        r'<p><span class="kcm-launch">(.*?)</span></p>\s*<p>5 minutes', page, re.DOTALL
    )
    assert links is not None
    addresses = {
        unescape(text): unescape(address)
        for address, text in re.findall(r'href="([^"]*)">([^<]*)</a>', links[1])
    }
    base = "https://github.com/someone/kcm-lite"
    assert addresses == {
        "Run on Binder": "https://mybinder.org/v2/gh/someone/kcm-lite/main"
        "?urlpath=lab/tree/book/page.ipynb",
        "Download the notebook": "../_sources/book/page.ipynb",
        "Source": f"{base}/blob/main/book/page.ipynb",
    }
    assert "colab" not in page.lower(), "Colab opens a notebook without the package"


def test_only_the_notebook_has_the_notice_for_jupyterlab(site: Path, page: str) -> None:
    assert "Run All Cells" in (site / "_sources/book/page.ipynb").read_text(encoding="utf-8")
    assert "Run All Cells" not in page and "5 minutes" in page
    assert "jupyterlab" not in (site / "searchindex.js").read_text(encoding="utf-8").lower()


def test_the_notebook_to_download_is_there(site: Path) -> None:
    notebook = json.loads((site / "_sources/book/page.ipynb").read_text(encoding="utf-8"))
    assert notebook["cells"][1]["source"].startswith("#| export room.thing")


# What fails the build, and what does not


def test_a_failing_cell_fails_the_build_and_stops_the_other_notebooks(tmp_path):
    bad = "import time; time.sleep(3); raise RuntimeError('planted')"
    root = lay_book(tmp_path, [PAGE[0], code("bad", bad)])
    slow = (
        "import pathlib, signal, time\n"
        "signal.signal(signal.SIGINT, signal.SIG_IGN)\n"
        "time.sleep(120)\n"
        "pathlib.Path('finished').touch()"
    )
    write_notebook(root / "book/slow.ipynb", [text("t", "# Slow"), code("slow", slow)])
    with (root / "_toc.yml").open("a") as toc:
        toc.write("- file: book/slow\n")
    done = build_book(root)
    assert done.returncode != 0
    assert "book/page.ipynb: ERROR" in done.stderr and "\x1b" not in done.stderr
    assert done.stderr.strip().endswith("RuntimeError: planted")
    assert not (root / "book/finished").exists()


@pytest.mark.full
def test_a_kernel_that_dies_fails_the_build(tmp_path):
    done = build_book(lay_book(tmp_path, [PAGE[0], code("dies", "import os; os._exit(1)")]))
    assert done.returncode != 0
    assert "book/page.ipynb: ERROR: Kernel died" in done.stderr


def test_no_notebook_sees_the_changes_of_another(tmp_path):
    change = "import kcm_lite\nassert not hasattr(kcm_lite, 'changed')\nkcm_lite.changed = True"
    root = lay_book(tmp_path, [PAGE[0], code("change", change)])
    with (root / "_toc.yml").open("a") as toc:
        for number in range(5):  # more than can run concurrently
            cells = [text("title", f"# Page {number}"), code("change", f"{change}  # {number}")]
            write_notebook(root / f"book/{number}.ipynb", cells)
            toc.write(f"- file: book/{number}\n")
    done = build_book(root)
    assert done.returncode == 0, done.stderr
    assert "6/6]" in done.stdout


@pytest.mark.full
def test_a_build_reports_progress_and_runs_each_notebook_once(tmp_path):
    count = code("count", "with open('runs.txt', 'a') as runs:\n    runs.write('x')")
    root = lay_book(tmp_path, [PAGE[0], count])
    done = build_book(root)
    assert (done.returncode, done.stderr) == (0, "")
    assert "1/1] book/page.ipynb" in done.stdout
    assert len(done.stdout.splitlines()) < 30
    write_notebook(root / "book/page.ipynb", [PAGE[0], count, text("more", "Only text is new.")])
    assert build_book(root).returncode == 0
    assert (root / "book/runs.txt").read_text() == "x"


@pytest.fixture(scope="module")
def with_mistakes(tmp_path_factory):
    """A book and its build, with several mistakes, each of which warns: a warning is an error."""
    index = INDEX + "\n$\\nosuchcommand{$\n"
    page_cells = [PAGE[0], text("t", "[nowhere](nowhere.md)"), code("c", "print(1)", "opening")]
    index += "\n[a](omitted.md), [b](#no-label), [c](../outside.md), {py:class}`kcm_lite.Nothing`\n"
    page_cells.append(code("warns", "import warnings; warnings.warn('planted')"))
    for argument in "client", "controllers Run", "testing.plugin kcm_cluster":
        index += f"\n```{{eval-rst}}\n.. public-api:: kcm_lite.{argument}\n```\n"
    root = lay_book(tmp_path_factory.mktemp("mistakes"), page_cells, index)
    for unlisted in ("book/omitted.md", "outside.md"):
        (root / unlisted).write_text("# Unlisted\n", encoding="utf-8")
    (root / "book/reference").mkdir()
    (root / f"{questions.PAGE}.md").write_text("# Questions\n## Why?\n[d](../page.ipynb#renamed)")
    with (root / "_toc.yml").open("a") as toc:
        toc.write(f"- file: {questions.PAGE}\n")
    return root, build_book(root, KCM_LITE_REPOSITORY="")


def test_a_warning_in_a_cell_fails_the_build(with_mistakes):
    _, done = with_mistakes
    assert re.search(r"page\.ipynb.*WARNING.*stderr", done.stderr)


def test_mistakes_fail_the_build_and_unknown_repositories_show_no_dead_link(with_mistakes):
    root, done = with_mistakes
    assert done.returncode != 0
    assert "formula" in done.stderr and "nosuchcommand" in done.stderr
    assert "does not show an Explorer" in done.stderr
    for target in ("nowhere.md", "no-label", "outside", "kcm_lite.Nothing", "renamed"):
        assert target in done.stderr
    assert "omitted" not in done.stderr
    page = (root / "_build/html/book/page.html").read_text(encoding="utf-8")
    assert "mybinder" not in page and "github.com" not in page
    assert "run it: make lab in a clone" in re.sub("<.*?>", "", page)
    assert "../_sources/book/page.ipynb" in page


def test_a_widget_and_an_old_document_are_reported_without_failing_the_build(tmp_path):
    widgets = [
        code("both", "import ipywidgets as w\nw.interact(lambda a, b: print(a * b), a=41, b=43);"),
        code("accepted", "w.IntSlider()", "needs-kernel"),
        code("no-controls", "w.Output()"),
    ]
    root = lay_book(tmp_path, [text("title", "# Widgets"), *widgets])
    (root / "_build/documents").mkdir(parents=True)
    (root / "_build/documents/kcm-lite.epub").touch()
    done = build_book(root, KCM_LITE_REPOSITORY="https://github.com/someone/kcm-lite")
    assert done.returncode == 0, done.stderr
    assert re.findall(r"book/page.ipynb, cell (\d)", done.stdout) == ["2"]
    assert "run: make epub book" in done.stdout
    page = (root / "_build/html/book/page.html").read_text(encoding="utf-8")
    assert len(re.findall("runs in Jupyter.*?mybinder.org.*?book/page.ipynb", page)) == 2
    assert "1763\n" in page and "widget-view" not in page


# The parts by themselves


def test_a_check_can_belong_to_a_chapter_above_nine():
    cell = code("rules", "result = check_manager(run, new_config, chapter=10)")
    (check,) = checks.checks_in(code_of({"cells": [{**cell, "cell_type": "code"}]}))
    assert check["name"] == "10"


@pytest.mark.parametrize(
    "address",
    [
        "https://github.com/someone/kcm-lite",
        "https://github.com/someone/kcm-lite/",
        "https://github.com/someone/kcm-lite.git",
        "git@github.com:someone/kcm-lite.git",
        "ssh://git@github.com/someone/kcm-lite.git",
        "https://user:secret@github.com/someone/kcm-lite.git\n",
    ],
)
def test_addresses_as_git_writes_them(address: str) -> None:
    found = repository.parse(address)
    assert found is not None
    assert found.url == "https://github.com/someone/kcm-lite"
    assert "secret" not in repr(found)


@pytest.mark.parametrize(
    "address",
    [
        "",
        "/srv/git/kcm-lite",
        "https://git.example/someone/kcm-lite",
        "https://github.com/someone",
        "https://github.com/someone/kcm-lite/tree/main",
        "https://gitlab.com/someone/kcm-lite/-/tree/main",
        "http://github.com/someone/x",
        "https://github.com.evil.example/a/b",
        "../kcm-lite",
    ],
)
def test_addresses_that_the_public_does_not_reach(address: str) -> None:
    assert repository.parse(address) is None


def test_gitlab_has_its_own_addresses() -> None:
    found = repository.parse("https://gitlab.com/someone/kcm-lite", "dev")
    assert found is not None
    assert found.source("a.py") == "https://gitlab.com/someone/kcm-lite/-/blob/dev/a.py"
    assert found.binder("a.ipynb").startswith("https://mybinder.org/v2/gl/someone%2Fkcm-lite/dev?")


@pytest.mark.parametrize("address", ["https://gitlab.com/a/b/c/x", "git@gitlab.com:a/b/c/x.git"])
def test_a_gitlab_repository_can_be_in_a_subgroup(address: str) -> None:
    found = repository.parse(address)
    assert found is not None
    assert found.url == "https://gitlab.com/a/b/c/x"
    assert found.binder("a.ipynb").startswith("https://mybinder.org/v2/gl/a%2Fb%2Fc%2Fx/main?")


def test_the_environment_wins_then_the_remote_then_the_configuration(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    remote = ""
    monkeypatch.setattr(repository, "remote", lambda root: remote)
    monkeypatch.delenv("KCM_LITE_REPOSITORY", raising=False)

    def owner(configured: str = "") -> str | None:
        found = repository.find(tmp_path, configured, "main")
        return found.owner if found else None

    assert owner() is None
    assert owner("https://github.com/config/x") == "config"
    remote = "/srv/mirror"
    assert owner() is None
    assert owner("https://github.com/config/x") == "config"
    remote = "https://github.com/remote/x"
    assert owner("https://github.com/config/x") == "remote"
    monkeypatch.setenv("KCM_LITE_REPOSITORY", "https://github.com/environment/x")
    assert owner("https://github.com/config/x") == "environment"
    monkeypatch.setenv("KCM_LITE_REPOSITORY", "https://intern/x")
    with pytest.raises(ConfigError, match="expected https://"):
        owner()


def test_an_overridden_repository_is_reported(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(repository, "remote", lambda root: "git@github.com:remote/x.git")
    monkeypatch.delenv("KCM_LITE_REPOSITORY", raising=False)
    for no_conflict in ("", "https://github.com/Remote/x/", repository.JUPYTER_BOOK_DEFAULT):
        repository.find(tmp_path, no_conflict, "main")
    assert capsys.readouterr().out == ""
    for host in ("github.com", "git.example"):
        repository.find(tmp_path, f"https://user:secret@{host}/config/x", "main")
        expected = f"remote/x.*https://{host}/config/x.*KCM_LITE_REPOSITORY"
        assert re.search(expected, capsys.readouterr().out)


def test_a_folder_without_git_has_no_remote(tmp_path: Path) -> None:
    assert repository.remote(tmp_path) == ""


def test_every_table_of_a_docstring_is_one() -> None:
    """The reference shows it; the book's build would end with the first that is malformed."""
    wrong, tables = [], 0
    for path in sorted(Path(kcm_lite.__file__).parent.rglob("*.py")):
        if "===" not in (source := path.read_text(encoding="utf-8")):
            continue  # parsing every module would take seconds
        for node in ast.walk(ast.parse(source)):
            if isinstance(node, ast.Module | ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef):
                doc = ast.get_docstring(node) or ""
                if re.search(r"^ *={3,} +=", doc, re.MULTILINE):
                    tables += 1
                    wrong += [f"{path}: {error}" for error in table_errors(doc)]
    assert tables
    assert not wrong
    assert table_errors("=== ==\nlong x\n=== ==\n")


def table_errors(text: str) -> list[str]:
    """What docutils has against the tables of a text."""
    quiet = {"report_level": 5, "halt_level": 6}
    messages = publish_doctree(text, settings_overrides=quiet).findall(nodes.system_message)
    return [m.astext() for m in messages if "table" in m.astext()]


def test_the_reference_shows_only_documented_names_with_their_inherited_methods(with_mistakes):
    root, _ = with_mistakes
    page = (root / "_build/html/book/index.html").read_text(encoding="utf-8")
    shown = set(re.findall(r'id="kcm_lite\.([\w.]+)"', page))
    assert {"client.WorkQueue.add", "client.Client.get", "testing.plugin.kcm_cluster"} <= shown
    assert not {"client.DedupQueue", "client.DelayingQueue.add", "controllers.Idle"} & shown
    assert 'id="work-queues"' in page
    assert "once its caches have synced" in page


def test_a_struct_is_shown_by_its_fields_whatever_they_are_annotated_with() -> None:
    class Thing(msgspec.Struct, kw_only=True):
        name: str
        kind: no_such_name  # type: ignore[name-defined]  # noqa: F821
        size: int = 3
        labels: dict[str, str] = msgspec.field(default_factory=dict)
        last: str

    documenter = api.StructDocumenter.__new__(api.StructDocumenter)
    documenter.object = Thing
    assert documenter.format_signature() == "(name, kind, size=3, labels=dict(), last)"


def test_a_signature_is_one_that_sphinx_can_parse() -> None:
    def shown(signature: str | None) -> tuple[str | None, str]:
        return api.readable(None, "class", "Thing", None, None, signature, "~a.B")

    assert shown("(clock: ~a.Clock, waits: ~a.W = <factory>)") == (
        "(clock: ~a.Clock, waits: ~a.W = ...)",
        "~a.B",
    )
    assert (
        shown("(f: ~a.F = <function M.<lambda>>, n: int = 0)")[0] == "(f: ~a.F = ..., n: int = 0)"
    )
    assert shown(None) == (None, "~a.B")


def test_an_explorers_readout_is_escaped() -> None:
    spec = {
        "caption": "",
        "alt": "",
        "template": None,
        "traces": [],
        "layouts": [],
        "controls": [{"label": "a<b", "kind": "select", "options": ["<x>"], "start": 0}],
        "points": [{"readout": "<script>"}],
    }
    html = cells.explorer_html(spec)
    assert '<pre class="kcm-readout" role="status">&lt;script&gt;</pre>' in html
    assert "<span>a&lt;b</span>" in html and "<option selected>&lt;x&gt;</option>" in html


def test_pages_of_source_code_share_their_navigation() -> None:
    share, asked = share_navigation({}), []

    def shown(page: str) -> str:
        def make() -> str:
            asked.append(page)
            return f"{'../' * page.count('/')}index"

        context: dict[str, Any] = {"sidebars": []}
        share(None, page, "page.html", context, None)
        return str(context["shared"](caller=make))

    assert shown("_modules/kcm_lite/clock") == shown("_modules/kcm_lite/trace")
    assert shown("_modules/kcm_lite/api/core").startswith("../../../index")
    assert shown("book/a") == shown("book/a")
    assert asked == ["_modules/kcm_lite/clock", "_modules/kcm_lite/api/core", "book/a", "book/a"]


@pytest.mark.parametrize(
    ("alt", "caption", "point", "expected"),
    [
        ("First.", "First.", {"caption": "Second."}, "Second."),
        ("Pods over time.", "First.", {"caption": "Second."}, "Pods over time. Second."),
        ("Pods over time.", "Always.", {}, "Pods over time."),
        ("It takes 10 s", "Always.", {}, "It takes 20 s. Settings: pods 2."),
    ],
)
def test_a_plots_alternative_text_follows_its_explorer(alt, caption, point, expected):
    spec = {
        "alt": alt,
        "caption": caption,
        "controls": [{"label": "pods", "options": ["1", "2"], "start": 0}],
        "layouts": [{"title": {"text": f"It takes {seconds} s"}} for seconds in (10, 20)],
        "points": [{"layout": 0}, {"layout": 1, **point}],
    }
    assert cells.alt_text(spec, 1) == expected


@pytest.mark.slow
def test_a_labs_alternative_text_has_the_settings_and_each_lines_last_value_and_peak():
    import pandas as pd
    import plotly.express as px

    from kcm_lite.viz.explorer import Explorer

    def build(surge, lag):
        table = pd.DataFrame({"active": [10 * surge, 20, surge], "ready": [0, lag, None]})
        labels = {"value": "pods", "variable": "", "index": "second"}
        return px.line(table, labels=labels, title="Pods").add_heatmap(x=[1], y=[1], z=[[1]])

    spec = Explorer(build, {"surge": [1, 2], "lag": [0.1, 0.25, 3]}, alt="Pods").static_spec()
    assert cells.alt_text(spec, 4) == (
        "Pods. Settings: surge 2, lag 0.25. "
        "Last values: active, pods 2 at second 2 (peak 20 at 0); "
        "ready, pods 0.25 at second 1 (peak 0.25 at 1)."
    )
