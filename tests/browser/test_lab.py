"""The notebooks in a real JupyterLab: they show what the book shows, and Explorers recompute."""

import os
import re
import sys
import zipfile
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import nbformat
import plotly.graph_objects as go
import pytest
from jupyter_cache import get_cache
from playwright.sync_api import Browser, Locator, Page, expect

from kcm_lite.notebook.chapter.blanks import WITHOUT_KERNEL
from kcm_lite.viz.explorer import MIME
from kcm_lite.viz.jupyter import HEIGHT
from tests.support import notebooks as support
from tests.support.definitions import with_body
from tests.support.go_server import go_server
from tests.support.lab import CLOSE, OPEN, READY, RUN_CELL, opened_lab, started_lab
from tests.support.livecell import BUTTON
from tests.support.plots import TRACES, wait_until
from tests.support.tools import ROOT, code, text, write_notebook
from tests.support.trials import CHECKS, SKIPPED_CHECKS, chosen, marked

pytestmark = pytest.mark.book

EXPORT_PAGE = "guides/edit_and_export_the_code.ipynb"  # the book's build skips its only code cell
NOTEBOOKS = sorted({f"{name}.ipynb" for name in support.NOTEBOOKS} - {EXPORT_PAGE})
PLOTS = [
    code(
        "explorer",
        """
import plotly.graph_objects as go
from kcm_lite.viz.explorer import Explorer
from kcm_lite.viz.show import captioned

calls = []

def plot(n, mode):
    calls.append(n)
    return go.Figure(go.Scatter(y=[n, 2 * n], mode=mode), {"height": 200})

Explorer(
    plot,
    {"n": range(50), "mode": ["lines", "markers", "broken"]},
    caption="It grows.",
    readout=lambda n, mode: f"n={n} after {len(calls)} calls",
)""",
    ),
    code("figure", "captioned(go.Figure(go.Bar(y=[1, 2]), {'height': 200}), 'Two bars.')"),
    text("link", "[A Markdown page](kubernetes/20_summary.md)"),
]

EDIT = [
    code("live-cells", "from kcm_lite.notebook import enable_live_cells\nenable_live_cells()"),
    next(
        code(cell.id, cell.source)
        for cell in nbformat.read(ROOT / "book/kubernetes/10_scale_down.ipynb", as_version=4).cells
        if "def logarithmic_rank(" in cell.source
    ),
    code(
        "explorer",
        """
import plotly.graph_objects as go
from kcm_lite.reconcile import victims
from kcm_lite.viz.explorer import Explorer

Explorer(lambda n: go.Figure(go.Scatter(y=[victims.logarithmic_rank(1024), n])), {"n": [0, 1]})""",
    ),
]

FILM = [
    code(
        "a",
        "from kcm_lite.client.workqueue import WorkQueue\n"
        "from kcm_lite.clock import VirtualClock\n"
        "from kcm_lite.trace import Trace\n"
        "from kcm_lite.viz.film.show import work_queue\n"
        "trace = Trace()\n"
        "WorkQueue('web', clock=VirtualClock(), trace=trace).add('a-key')\n"
        "work_queue(trace)",
    )
]

FAILED_RULE = """
from kcm_lite.mini import manager, options, rollout
from kcm_lite.notebook import check_manager

rollout.limits = lambda deployment: (0, 100)
result = check_manager(manager.run, options.new_config, rule="deployment.keeps_its_limits")"""


@pytest.fixture(scope="module")
def lab(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """A JupyterLab of its own, over a copy of the notebooks; yields its address."""
    home = tmp_path_factory.mktemp("lab")
    notebooks = home / "book"
    support.copy_repository(home)
    write_notebook(notebooks / "plots.ipynb", PLOTS)
    (notebooks / "scratch").mkdir()  # the exporter rejects unlisted chapters with exported cells
    write_notebook(notebooks / "scratch/edit.ipynb", EDIT)
    write_notebook(notebooks / "film.ipynb", FILM)
    write_notebook(notebooks / "rule.ipynb", [code("rule", FAILED_RULE)])
    with started_lab(home, as_on_binder=True) as address:
        yield address


@pytest.fixture(scope="module")
def page(browser: Browser, lab: str) -> Iterator[Page]:
    """JupyterLab in a browser; loaded once, the notebooks come one after the other."""
    with opened_lab(browser, lab) as page:
        yield page


@pytest.fixture
def run_all(page: Page) -> Iterator[Callable[[str], None]]:
    """Opens a notebook and runs its cells, all without an error; closes it after the test."""

    def run(name: str) -> None:
        page.evaluate(OPEN, name)
        page.wait_for_function(READY, arg=name)
        assert page.evaluate(RUN, SKIPPED_CHECKS) == []

    yield run
    page.evaluate(CLOSE)


RUN = """
async (skipped) => {
  const cells = [...jupyterapp.shell.currentWidget.content.model.cells];
  for (const cell of cells) if (skipped.includes(cell.id)) cell.sharedModel.source = "pass";
  await jupyterapp.commands.execute("notebook:run-all-cells");
  return cells.filter((cell) => cell.type === "code").flatMap((cell) => {
    const outputs = cell.sharedModel.outputs ?? [];
    const errors = outputs.filter((output) => output.output_type === "error");
    if (cell.executionCount === null && cell.sharedModel.source.trim())
      errors.push({ ename: "NotRun", evalue: cell.id });
    return errors.map((error) => `${error.ename}: ${error.evalue}`);
  });
}
"""


def wait_for_plot(explorer: Locator, values: list[int]) -> None:
    """Wait until plotly has drawn these y values as the first trace."""
    drawn = "box.querySelector('.scatterlayer .trace')?.__data__.map((point) => point.y)"
    wait_until(explorer, f"(box, values) => String({drawn}) === String(values)", values)


def test_a_film_plays_in_a_notebook_of_the_chosen_environment(page, run_all):
    run_all("film.ipynb")
    page.locator(".kcm-film").get_by_role("button", name="One step forward").click()
    page.locator('[data-place="dirty"]', has_text="a-key").wait_for()
    python = os.environ.get("KCM_LITE_KERNEL_PYTHON", sys.executable)
    edit = ["a", "work_queue(trace)", "import sys; print(sys.prefix)"]
    assert Path(page.evaluate(RUN_CELL, edit).strip()) == Path(python).parents[1]


def test_the_exported_package_can_be_downloaded(page, run_all):
    run_all(EXPORT_PAGE)
    with page.expect_download() as download:
        page.get_by_role("link", name="Download kcm_lite-").click()
    # pip reads the version from the file name.
    assert re.fullmatch(
        r"kcm_lite-[\d.]+\+edit\.\w+-py3-none-any.whl", download.value.suggested_filename
    )
    with zipfile.ZipFile(download.value.path()) as wheel:
        assert {"kcm_lite/cli/__init__.py", "kcm_lite/scenario.schema.json"} < set(wheel.namelist())


def test_a_plot_follows_its_controls(page, run_all):
    run_all("plots.ipynb")
    explorer = page.locator(".widget-vbox")
    handle = explorer.locator(".noUi-handle")
    wait_for_plot(explorer, [0, 0])
    handle.press("ArrowRight")
    wait_for_plot(explorer, [1, 2])

    # Dragging across all values runs one simulation.
    handle.hover()
    page.mouse.down()
    page.mouse.move(1300, handle.bounding_box()["y"], steps=30)
    page.mouse.up()
    wait_for_plot(explorer, [49, 98])
    assert explorer.get_by_text("n=49 after").inner_text() == "n=49 after 3 calls"

    # An error replaces the plot until a redraw succeeds.
    explorer.locator("select").select_option("broken")
    explorer.get_by_text("ValueError").wait_for()
    explorer.locator(".js-plotly-plot").wait_for(state="detached")
    explorer.locator("select").select_option("markers")
    explorer.locator(".scatterlayer .point").first.wait_for()
    explorer.get_by_text("It grows.").wait_for()


def test_plots_fit_the_notebook_and_offer_no_upload_and_links_open_rendered(page, run_all):
    run_all("plots.ipynb")
    page.get_by_text("Two bars.", exact=True).wait_for()
    for number in range(2):
        cell = page.locator(".jp-CodeCell").nth(number)
        wait_until(cell.locator(".jp-OutputArea-output").first, FILLED)
        buttons = cell.locator(".modebar-btn")
        buttons.first.wait_for(state="attached")
        titles = buttons.evaluate_all("all => all.map((button) => button.dataset.title)")
        assert not [title for title in titles if "Share" in title]
        # This is how a theme sets the text colour.
        cell.evaluate("(cell) => cell.style.setProperty('--jp-content-font-color1', 'white')")
        white = "getComputedStyle(cell.querySelector('.xtick text')).fill === 'rgb(255, 255, 255)'"
        wait_until(cell, f"(cell) => {white}")
    page.get_by_role("link", name="A Markdown page").click()
    page.locator(".jp-MarkdownViewer h1").wait_for()
    page.evaluate(CLOSE_SUMMARY)


def test_the_file_browser_opens_markdown_rendered(page):
    open_path = "(path) => void jupyterapp.commands.execute('filebrowser:open-path', {path})"
    page.evaluate(open_path, "kubernetes/20_summary.md")
    page.locator(".jp-MarkdownViewer h1").wait_for()
    page.evaluate(CLOSE_SUMMARY)


CLOSE_SUMMARY = """
[...jupyterapp.shell.widgets("main")].find(({ title }) => title.label === "20_summary.md").dispose()
"""
FILLED = """
(output) => {
  const area = output.querySelector(".nsewdrag")?.getBoundingClientRect();
  const unused = output.clientWidth - area?.width;
  return area?.height > 120 && unused >= 80 && unused < 130;
}
"""


@pytest.mark.full
def test_an_edit_to_an_exported_cell_changes_the_plot(page, run_all):
    run_all("scratch/edit.ipynb")
    explorer = page.locator(".widget-vbox")
    wait_for_plot(explorer, [10, 0])
    page.locator(".cm-line", has_text="return int(_go_log2(age_ns))").click()
    page.keyboard.press("End")
    page.keyboard.type(" + 20")
    page.keyboard.press("Control+Enter")
    page.locator(".jp-InputPrompt", has_text="[4]").wait_for()
    explorer.locator(".noUi-handle").press("ArrowRight")
    wait_for_plot(explorer, [30, 1])


def test_the_steps_and_the_blank_of_a_chapter(page, run_all):
    run_all("2_options_to_config.ipynb")
    check_that_steps_follow_the_keyboard(page)
    check_that_an_answer_is_used_until_one_click_selects_the_books_version(page)


def check_that_steps_follow_the_keyboard(page):
    film = page.locator(".kcm-film")
    film.locator(".kcm-steps button").first.wait_for(state="attached")
    sentences = film.locator(".kcm-steps button").all_text_contents()
    film.get_by_role("button", name="One step forward").click()
    for key, number in ("ArrowRight", 1), ("ArrowRight", 2), ("ArrowLeft", 1):
        page.keyboard.press(key)
        expect(film.locator(".kcm-say")).to_have_text(sentences[number])
    expect(film.locator(".kcm-current")).to_be_visible()


def check_that_an_answer_is_used_until_one_click_selects_the_books_version(page):
    solution = with_body("RateLimitedClient.wait_for_token", "pass", "rate-limit").old
    last_line = solution.rpartition("\n")[2].strip()
    assert page.get_by_text(last_line).filter(visible=True).count() == 0
    edit = ["your-token-bucket", "raise NotImplementedError", "pass"]
    assert "Not yet: a request is sent too early" in page.evaluate(RUN_CELL, edit)
    expect(page.get_by_text("✗ Not correct")).to_have_css("background-color", "rgb(207, 34, 46)")
    output = page.evaluate(RUN_CELL, ["options-bucket"])
    assert "6 answered at 0.06" in output and "has failed the check" in output
    use_the_books = page.locator(BUTTON.format(name="Use the book's version"))
    use_the_books.click()
    page.locator(".widget-html", has_text=last_line).wait_for()
    output = page.evaluate(RUN_CELL, ["options-bucket"])
    assert "6 answered at 1.51" in output and "has failed the check" not in output
    page.locator(BUTTON.format(name="Use my version")).click()
    use_the_books.wait_for()
    assert "6 answered at 0.06" in page.evaluate(RUN_CELL, ["options-bucket"])


def test_a_failed_rule_has_a_plot_and_a_link(page, run_all):
    run_all("rule.ipynb")
    output = page.locator(".jp-OutputArea")
    expect(output).to_contain_text("Expected: at least 8")
    output.locator(".js-plotly-plot .main-svg").first.wait_for()
    link = output.get_by_role("link", name="Rolling update")
    expect(link).to_have_attribute("href", re.compile(r"5_deployment\.ipynb.*#Rolling-update"))


KINDS = [
    *(name for name in NOTEBOOKS if name.partition("_")[0] in [*"123456"]),
    "8_write_an_operator.ipynb",  # a download
    "guides/use_the_python_library.ipynb",  # files, plain figures and a slider
    "index.ipynb",  # an animation
    "kubernetes/07_informers.ipynb",  # an Explorer, a tree of calls, a diagram and a solution
    "kubernetes/11_job_in_depth.ipynb",  # an exercise, an experiment and a lab
    "reference/fidelity.ipynb",  # tables from data files
]
USUAL = ["6_expectations.ipynb", "8_write_an_operator.ipynb", "kubernetes/07_informers.ipynb"]


@pytest.mark.parametrize("name", marked(chosen(NOTEBOOKS, usual=KINDS), usual=USUAL))
def test_every_notebook_runs_as_in_the_book_and_its_explorers_recompute(
    page: Page, run_all: Callable[[str], None], site: Path, name: str
) -> None:
    run_all(name)
    cache = site.parent / ".jupyter_cache"
    _, built = get_cache(cache).merge_match_into_file(str(ROOT / "book" / name))
    in_the_book = [cell for cell in built.cells if cell.cell_type == "code"]
    for cell, outputs in zip(in_the_book, page.evaluate(OUTPUTS), strict=True):
        first, second = shown(cell.outputs), shown(outputs)
        if cell.source.startswith("#| export mini.") and outputs:  # the site highlights these
            for line in second[0]["stdout"].split("\n"):
                assert re.fullmatch(r"Replaced .*[:.]|[+-]( .*)?", line), cell.id
        elif cell.source.startswith("#| answer"):  # the site has its own buttons
            assert "your package has the book's version" in second[0]["stdout"]
        elif "interact" in cell.metadata.get("tags", ()):  # the site has its own controls
            assert [MIME in output.data for output in cell.outputs] == [True]
        elif re.search(r"\b(download|load)_work\(\)", cell.source):
            assert outputs, cell.id  # test_work.py uses the link and the button
        elif cell.id.endswith("-broken-rule"):  # the book's build skips this experiment
            assert second[0]["stdout"].startswith("FAIL")
        elif "download" in cell.metadata.get("tags", ()):  # the book's build skips this cell
            name = "my-operator.zip" if "download_project" in cell.source else "my_manager-"
            with page.expect_download() as download:
                page.get_by_role("link", name=f"Download {name}").click()
            with zipfile.ZipFile(download.value.path()) as archive:
                assert any(entry.endswith("my_manager/job.py") for entry in archive.namelist())
        elif cell.id == "feature-all":  # the book's build skips this cell too
            assert "Passed: " in second[0]["stdout"]
        elif cell.id in CHECKS:  # only the verdict differs, because ours is about the book's code
            if cell.id not in SKIPPED_CHECKS:
                assert second[0]["stdout"].startswith(first[0]["stdout"].partition("\n\n")[0])
                assert "Passed: " in second[0]["stdout"]
        else:
            assert first == second, f"cell {cell.id}: the output depends on chance"
    check_markup_and_answers(page)
    check_controls(page, name)
    check_explorers(page)


def check_markup_and_answers(page: Page) -> None:
    """No site-only markup is visible, and running the notebook has revealed no answer."""
    for cell in page.evaluate(CELLS):
        assert not RAW_MARKUP.search(cell["prose"]), cell
        assert cell["closedDetails"] == cell["details"], cell
        if "remove-input" in cell["tags"]:
            assert cell.get("placeholder"), cell
        if "solution" in cell["tags"]:
            assert cell["placeholder"] == "# Solution" and not cell["outputs"], cell


RAW_MARKUP = re.compile(r":::|\{[a-z:-]+\}<code|language-\{|&lt;(/?details|/?summary|!--)")
CELLS = """
() => Promise.all(jupyterapp.shell.currentWidget.content.widgets.map(async (cell) => {
  await cell.ready;
  const { model, node } = cell;
  const markdown = model.type === "markdown" ? model.sharedModel.source : "";
  const visible = markdown.replace(/<!--.*?-->/gs, "").trim(); // a comment renders as nothing
  const deadline = Date.now() + 120_000; // evaluate has no timeout of its own
  while (visible && !cell.renderer.node.innerHTML) {
    if (Date.now() > deadline) throw new Error(`cell ${model.id} was not rendered`);
    await new Promise(requestAnimationFrame);
  }
  return {
    id: model.id,
    tags: model.getMetadata("tags") ?? [],
    prose: markdown && cell.renderer.node.innerHTML,
    details: markdown.split("<details").length - 1,
    closedDetails: node.querySelectorAll(".jp-MarkdownOutput details:not([open])").length,
    placeholder: node.querySelector(".jp-InputPlaceholder .jp-PlaceholderText")?.textContent,
    outputs: model.outputs?.length,
  };
}))
"""


def check_explorers(page: Page) -> None:
    """Every Explorer redraws its plot, or its readout if it has no plot."""
    explorers = page.locator(".jp-OutputArea .widget-vbox:not(.widget-interact)")
    expect(explorers).to_have_count(page.evaluate(WIDGETS))  # they can render in any order
    for explorer in explorers.all():
        explorer.scroll_into_view_if_needed()
        explorer.locator(".widget-html em").wait_for(state="attached")  # the caption comes last
        before = result(explorer)
        assert any(result(explorer) != before for _ in moves(explorer)), explorer.inner_text()


INTERACT, EXPLORER = ".widget-interact", ".widget-vbox:not(.widget-interact)"
# A control, the key to press on it, and a test of the figure's traces. Each move stays in effect.
CONTROLS = {
    "1_startup.ipynb": [
        (INTERACT, "keys", "Home", "y[0][0] === 14"),
        (INTERACT, "cap", "Home", "y[0].at(-1) === 6"),
        (EXPLORER, "base", "End", "y[0].at(-1) === 4"),
        (EXPLORER, "cap", "Home", "y[0].at(-1) === 15"),
    ],
    "2_options_to_config.ipynb": [
        (INTERACT, "qps", "End", "y[0][2] === undefined && y[0][0] > 100"),
        (INTERACT, "burst", "End", "String(y[0]) === '200'"),
    ],
    "3_replicaset.ipynb": [
        (INTERACT, "peak", "Home", "Math.max(...y[1]) === 10"),
        (EXPLORER, "replicas", "Home", "y[0].at(-1) === 3"),
    ],
    "4_job.ipynb": [
        (INTERACT, "limit", "End", "y[0].length === 11"),
        (INTERACT, "parallelism", "End", "y[1].length === 3"),
        (EXPLORER, "base", "End", "x[0][1] === 30"),
        (EXPLORER, "cap", "Home", "Math.max(...x[0]) === 30"),
    ],
    "5_deployment.ipynb": [
        (INTERACT, "surge", "Home", "Math.max(...y[1]) === 10"),
        (INTERACT, "shutdown", "Home", "Math.max(...y[0]) <= 12"),
    ],
    "6_expectations.ipynb": [
        (INTERACT, "replicas", "Home", "Math.max(...y[0]) === 2"),
        (INTERACT, "expectations", "Space", "Math.max(...y[0]) === 1"),
    ],
}


def check_controls(page: Page, name: str) -> None:
    """A control changes its figure as the chapter's code says that it should."""
    for selector, label, key, condition in CONTROLS.get(name, ()):
        widget = page.locator(f".jp-OutputArea {selector}")
        widget.scroll_into_view_if_needed()
        row = widget.locator(".widget-inline-hbox", has_text=label)
        row.locator(".noUi-handle, select, input").press(key)
        page.evaluate(ANSWERED)
        wait_until(widget, TRACES.replace("CONDITION", condition))


def moves(explorer: Locator) -> Iterator[None]:
    """Move each control to both of its ends, and yield after every move."""
    for control in explorer.locator(".noUi-handle, select").all():
        for key in ("Home", "End"):
            control.press(key)
            yield


def result(explorer: Locator) -> str:
    """Return what the Explorer shows after the kernel has handled every move."""
    explorer.page.evaluate(ANSWERED)
    assert not explorer.get_by_role("alert").count(), explorer.inner_text()
    return explorer.page.wait_for_function(RESULT, arg=explorer.element_handle()).json_value()


# Widgets can use a subshell of the kernel, which an ordinary request would overtake.
ANSWERED = """
async () => {
  const { kernel } = jupyterapp.shell.currentWidget.sessionContext.session;
  await kernel.requestKernelInfo();
  const pending = [...kernel._futures.values()];
  await Promise.all(pending.filter(({ msg }) => msg.content.data?.state).map(({ done }) => done));
  await new Promise(requestAnimationFrame);
}
"""
PLOT = "application/vnd.plotly.v1+json"


def shown(outputs: list[dict[str, Any]]) -> list[Any]:
    """What a cell shows wherever it runs: text, tables, figures; no controls and no captions.

    The kernel cuts a stream at will, so its pieces are joined.
    """
    streams: dict[str, str] = {}
    rest = []
    for output in outputs:
        data = output.get("data", {})
        if output["output_type"] == "stream":
            streams[output["name"]] = streams.get(output["name"], "") + "".join(output["text"])
        elif PLOT in data:
            layout = {"height": HEIGHT, **data[PLOT]["layout"], "template": {}}  # styles differ
            # Jupyter shows a copy of the figure, and plotly drops empty settings when it copies.
            rest.append(go.Figure(data[PLOT]["data"], layout).to_dict())
        elif "".join(data.get("text/html", "")) == WITHOUT_KERNEL:
            continue
        elif set(data) <= {"text/plain", "text/html"}:
            plain, html = ("".join(data.get(f"text/{kind}", "")) for kind in ("plain", "html"))
            rest.append([plain, html.replace('.ipynb"', '.html"')])  # links to pages or notebooks
    return [{name: text.rstrip() for name, text in streams.items()}, *rest]


OUTPUTS = """
[...jupyterapp.shell.currentWidget.content.model.cells]
  .filter((cell) => cell.type === "code").map((cell) => cell.sharedModel.outputs ?? [])
"""
WIDGETS = """
[...jupyterapp.shell.currentWidget.content.model.cells]
  .flatMap((cell) => cell.sharedModel.outputs ?? [])
  .filter((output) => output.data?.["application/vnd.jupyter.widget-view+json"])
  .filter((output) => `${output.data["text/plain"]}`.startsWith("VBox")).length
"""
RESULT = """
(explorer) => {
  if (!explorer.querySelector(".widget-output")) return explorer.querySelector("pre")?.textContent;
  const plot = explorer.querySelector(".js-plotly-plot:has(.main-svg)");
  return plot && JSON.stringify([plot.data, plot.layout.shapes, plot.layout.annotations]);
}
"""


@pytest.mark.full
def test_a_tree_of_calls_keeps_its_keys_from_the_notebook_and_shows_the_go(
    page: Page, run_all: Callable[[str], None]
) -> None:
    run_all("kubernetes/00a_follow_the_calls.ipynb")
    tree = page.locator(".kcm-calls").nth(2)
    selected = tree.get_by_role("treeitem", selected=True)
    tree.get_by_role("treeitem").filter(has_text="CanAdopt").click()
    page.keyboard.press("ArrowDown")
    selected.filter(has_text="PatchPod").wait_for()
    assert "async def patch_pod(" in tree.get_by_role("region").inner_text()

    with go_server() as server:
        redirect = f"from kcm_lite.notebook.calls import names; names.RAW_SOURCE = {server.url!r}"
        page.evaluate(RUN_CELL, ["orphan", "with follow_calls", f"{redirect}\nwith follow_calls"])
        tree.get_by_title("downloads the Go from 127.0.0.1").press("Enter")
        tree.get_by_role("treeitem").filter(has_text="PatchPod").click()
        tree.get_by_role("region", name="Go source").filter(has_text="repaint()").wait_for()

    tree.get_by_role("button", name="Fill the window").click()
    assert tree.get_by_role("dialog").bounding_box() == {"x": 0, "y": 0, **page.viewport_size}
    page.keyboard.press("Escape")
    tree.get_by_role("button", name="Fill the window").wait_for()


def test_the_supporting_code_is_closed(page: Page, run_all: Callable[[str], None]) -> None:
    run_all("kubernetes/10_scale_down.ipynb")
    assert page.locator(".jp-Cell:visible", has_text="def compare(").count() == 1
    assert page.locator(".jp-Cell:visible", has_text="def age_ratios(").count() == 0
    page.get_by_role("button", name=re.compile(r"\d+ cells? hidden")).click()
    page.locator(".jp-Cell:visible", has_text="def age_ratios(").wait_for()
