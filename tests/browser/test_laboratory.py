"""On the site, readers can move the backoff and the replicas, and ask their own questions."""

import base64
import json
import re
import struct
from concurrent.futures import ThreadPoolExecutor

import nbformat
import pytest
from playwright.sync_api import expect

from kcm_book.export import figure_images
from kcm_book.export.outputs import WITH_OUTPUTS, figures_in, images_in, kept_outputs
from kcm_lite.workbook.cells import NOTEBOOKS, read_cells
from tests.support.definitions import with_value
from tests.support.livecell import Reader
from tests.support.notebooks import built_cells
from tests.support.programs import chromium
from tests.support.tools import ROOT
from tests.support.trials import chosen, marked

pytestmark = [pytest.mark.book, pytest.mark.usefixtures("built_with_python")]

OWN_WIDGET = """def doubled(n):
    return Plot.lines({"mine": [(0, n), (1, 2 * n)]}, f"Twice {n} is {2 * n}.")

explore(doubled, "My question?", {"n": Control([1, 2, 3])})"""


@pytest.fixture
def reader(watched):
    yield Reader(watched)
    watched.check()


@pytest.mark.parametrize(
    ("chapter", "cell_id", "moves"),
    [
        pytest.param(
            1,
            "startup-backoff-plot",
            [("base", "End", "cost 4 requests"), ("cap", "Home", "15 requests")],
            marks=pytest.mark.full,
        ),
        pytest.param(
            3,
            "replicaset-widget",
            [("replicas", "Home", "3 pods were created")],
            marks=pytest.mark.full,
        ),
        (4, "job-widget", [("base", "End", "1530 s were"), ("cap", "Home", "180 s were backoff")]),
    ],
)
def test_a_control_changes_the_figure_with_and_without_python(reader, chapter, cell_id, moves):
    reader.open(chapter)
    cell = reader.cell(cell_id)
    cell.root.scroll_into_view_if_needed()
    plot, caption = cell.root.locator(".kcm-plot[data-drawn]"), cell.root.locator("figcaption")
    for label, key, expected in moves:
        before = plot.evaluate("(plot) => JSON.stringify(plot.data)")
        cell.root.get_by_role("slider", name=label).press(key)
        expect(caption).to_contain_text(expected)
        is_new = "([plot, before]) => JSON.stringify(plot.data) !== before"
        reader.page.wait_for_function(is_new, arg=[plot.element_handle(), before])
    if chapter in chosen([1, 3, 4], usual=[4]):
        stored = caption.inner_text()
        assert cell.run() == "" and caption.inner_text() == stored
    assert reader.unsaved.is_hidden(), "trying a value is not an edit"


def test_the_plots_follow_an_edit_or_say_that_they_do_not(reader):
    reader.open(4)
    widget = reader.cell("job-widget")
    base = widget.root.get_by_role("slider", name="base")
    caption = widget.root.locator("figcaption")
    opening = reader.page.locator("#kcm-opening .kcm-notice")
    stored = caption.inner_text()
    base.press("Home")
    assert opening.is_hidden()

    longer = with_value("BACKOFF_BASE", 20)
    settings = reader.edit(*longer)
    expect(opening).to_contain_text("without your edits")
    assert reader.page.locator(".tag_needs-kernel.kcm-affected").count() == 2
    opening.get_by_role("link", name="Run it with your edits").click()
    expect(widget.root).to_contain_text("Computed with your edits.")
    assert base.get_attribute("aria-valuetext") == "20 s" and "1220 s were" in caption.inner_text()
    base.press("ArrowRight")
    widget.output()
    assert base.get_attribute("aria-valuetext") == "30 s" and "1530 s were" in caption.inner_text()
    reader.page.wait_for_function("location.hash.includes('Base=30s')")

    example = reader.cell("job-backs-off")
    example.run()
    reader.edit(longer.cell_id, longer.new, with_value("BACKOFF_BASE", 1).new)
    expect(example.result).to_contain_class("kcm-before-edits")
    widget.run()
    assert base.get_attribute("aria-valuetext") == "1 s" and " 63 s were" in caption.inner_text()

    settings.button("Reset").click()
    expect(caption).to_have_text(stored)
    assert base.get_attribute("aria-valuetext") == "10 s" and opening.is_hidden()


@pytest.mark.parametrize("chapter", marked(chosen(range(1, 7), usual=[4, 6]), usual=[4]))
def test_the_site_shows_the_table_and_the_figure_of_a_cell_that_needs_a_kernel(reader, chapter):
    reader.open(chapter)
    table, figure = reader.page.locator("#ask-your-own-question .cell").all()
    expect(table.locator("table.dataframe")).to_be_visible()
    expect(table.get_by_text("runs on Binder or with make lab")).to_be_visible()
    expect(figure.get_by_text("its controls work here")).to_be_visible()
    figure.locator(".kcm-plot").scroll_into_view_if_needed()
    expect(figure.locator(".kcm-plot[data-drawn] :is(.trace, .hm)").first).to_be_attached()


def test_the_readers_own_cell(reader):
    reader.open(4)
    cell = reader.cell("job-scratch")
    assert cell.run("job_backoff(10), summary.__name__") == "(600, 'summary')\n"
    for library in "pandas", "plotly.express", "ipywidgets":
        assert "open the notebook on Binder, or run `make lab`" in cell.run(f"import {library}")

    cell.run('Plot.lines({"mine": [(0, 1), (1, 5)]}, "My plot.")')
    assert cell.lines()[0][1][:2] == [1, 5]

    cell.run(OWN_WIDGET)
    slider = cell.result.get_by_role("slider", name="n")
    slider.press("End")
    expect(cell.result.locator("figcaption")).to_have_text("Twice 3 is 6.")
    expect(slider).to_be_focused()

    reader.page.reload()
    assert cell.code.input_value() == OWN_WIDGET
    assert reader.page.locator(".kcm-affected").count() == 0


def check_player(html, chapter):
    """It calls no cache stale for a kind that is not watched, and hides the chapter's solutions."""
    data = re.search(r'class="kcm-data"[^>]*>(.*?)</script>', html)
    (run,) = json.loads(data[1])["runs"]
    changes = [*run["start"], *(c for beat in run["beats"] for c in beat.get("changes", ()))]
    chips = [change[3:] for change in changes if change[0] == "put"]
    for kind in re.findall(r"(\w+): not watched", str(chips)):
        stale = [beat["say"] for beat in run["beats"] if "stale" in beat["say"]]
        assert [text for text in stale if kind.lower() in text.lower()] == []
    for blank in (c for c in read_cells() if c.target and NOTEBOOKS[c.chapter - 1] == chapter):
        name = blank.target.rpartition(".")[2]
        titles = [
            tone for text, tone in chips if re.match(rf"{blank.module}\.py: .*\b{name}$", text)
        ]
        assert all("kcm-solution" in tone for tone in titles), blank.id


@pytest.mark.parametrize("name", NOTEBOOKS)
def test_no_player_says_anything_false_or_shows_a_solution(site, name):
    outputs = [output for cell in built_cells(site, name) for output in cell.get("outputs", ())]
    players = [
        html for o in outputs if "kcm-film" in (html := o.get("data", {}).get("text/html", ""))
    ]
    assert players or name in (NOTEBOOKS[6], *NOTEBOOKS[8:])
    for html in players:
        check_player(html, name)


@pytest.mark.parametrize("name", WITH_OUTPUTS)
def test_the_saved_outputs_are_those_of_the_build(site, name):
    notebook = nbformat.read(ROOT / f"book/{name}.ipynb", as_version=4)
    for saved, executed in zip(notebook.cells, built_cells(site, name), strict=True):
        if saved.cell_type == "code":
            images = images_in([saved])
            stale = f"{saved.id} is stale; run make export, or else python tools/outputs.py --all"
            assert set(images) == set(figures_in([executed])), stale
            expected = kept_outputs(executed, images)
            for output in (*saved.outputs, *expected):
                for kind in {"image/png", "image/jpeg"}.intersection(output.get("data", ())):
                    output["data"][kind] = ""  # matplotlib's pixels differ between machines too
            assert saved.outputs == expected, stale


def test_an_image_has_its_figures_size_and_data():
    figures = {
        name: {"data": [{"type": "bar", "y": heights}], "layout": {"height": 200}}
        for name, heights in {"rising": [1, 2], "falling": [2, 1]}.items()
    }
    with ThreadPoolExecutor() as pool:  # a thread can have only one Playwright
        images = pool.submit(figure_images.draw, figures, chromium()).result()
    assert images["rising"] != images["falling"]
    assert struct.unpack(">II", base64.b64decode(images["rising"])[16:24]) == (1080, 300)
