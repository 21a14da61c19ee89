"""How a cell hands over to CodeMirror, and how that and the file view reach Python's analysis."""

import re

import pytest
from playwright.sync_api import expect

from tests.support.definitions import starting_with
from tests.support.livecell import Reader
from tests.support.trials import marked

pytestmark = [pytest.mark.book, pytest.mark.usefixtures("built_with_python")]

SELECTION = "String(getSelection())"


@pytest.fixture
def reader(watched):
    yield Reader(watched)
    watched.check()


def hold(page, name):
    """Leave the requests for a file unanswered, and return the list that collects them."""
    routes = []
    page.context.route(f"**/{name}*", lambda route: routes.append(route))
    return routes


@pytest.mark.parametrize("width", marked([380, 1280], usual=[380]))
def test_the_first_selection_stays_and_nothing_moves(reader, width):
    page = reader.page
    hold(page, "contents.json")
    page.set_viewport_size({"width": width, "height": 1200})
    reader.open(5)
    cell = reader.cell("deployment-pauses")
    word = cell.editor.locator(".kcm-changed").get_by_text("rollout", exact=True).first
    word.hover(position={"x": 1, "y": 5})
    editor, box = cell.editor.bounding_box(), word.bounding_box()
    page.mouse.down()
    page.mouse.move(box["x"] + box["width"], box["y"] + 5)
    page.mouse.up()
    cell.editor.locator(".cm-content:focus").wait_for()
    assert page.evaluate(SELECTION) == "rollout"
    assert cell.editor.bounding_box() == editor
    assert word.bounding_box() == pytest.approx(box, abs=1)


def test_no_key_is_lost_while_the_editor_loads(reader):
    page = reader.page
    hold(page, "contents.json")
    downloads = hold(page, "codemirror.mjs")
    reader.open(2)
    cell = reader.cell("options-scratch")
    original = cell.code.input_value()
    cell.code.press("ControlOrMeta+a")
    page.keyboard.type("if x:\ny = ")
    input_method = page.context.new_cdp_session(page)
    composition = {"text": "ming", "selectionStart": 4, "selectionEnd": 4}
    input_method.send("Input.imeSetComposition", composition)
    downloads[0].continue_()
    page.evaluate("(url) => import(url).then(() => {})", downloads[0].request.url)
    page.keyboard.insert_text("名")
    cell.editor.locator(".cm-content:focus").wait_for()
    page.keyboard.type("/2")  # Sphinx has a shortcut for the slash
    assert cell.editor.locator(".cm-line").all_text_contents() == ["if x:", "    y = 名/2"]
    for _ in range(3):
        page.keyboard.press("ControlOrMeta+z")
    assert cell.code.input_value() == original


def test_completions_on_a_phone_stay_above_the_code(reader):
    page = reader.page
    hold(page, "contents.json")
    page.set_viewport_size({"width": 380, "height": 400})
    reader.open(8)
    cell = reader.cell("operator-scratch")
    cell.open_editor()
    cell.code.fill("count = 1\n")
    cell.editor.evaluate("(editor) => scrollBy(0, editor.getBoundingClientRect().top - 60)")
    page.keyboard.type("cou")
    completions = cell.editor.get_by_role("listbox")
    expect(completions).to_be_in_viewport()
    box = completions.bounding_box()
    assert box["y"] + box["height"] <= cell.editor.bounding_box()["y"]


def test_a_failed_download_leaves_a_plain_field_until_the_next_click(watched):
    reader = Reader(watched)
    hold(reader.page, "contents.json")
    first_address = re.compile(r"codemirror\.mjs\?v=\w+$")
    reader.page.route(first_address, lambda route: route.fulfill(status=503))
    reader.open(2)
    cell = reader.cell("options-scratch")
    cell.editor.click()
    expect(cell.code).to_have_css("opacity", "1")
    cell.code.fill("mine = 1")
    cell.editor.click()
    expect(cell.editor.locator(".cm-content")).to_have_text("mine = 1")


def test_the_editor_and_the_files_know_the_readers_package(reader):
    page = reader.page
    reader.open(3)
    reader.edit(*starting_with("create_pods", "mine = 2  # <b>", "slow-start"))
    cell = reader.cell("replicaset-scratch")
    cell.open_editor()
    cell.code.fill("async def f(controller):\n    print('🙂', missing, create_pods)")
    marks = cell.editor.locator(".cm-lintRange")
    expect(marks).to_have_text("missing")

    page.keyboard.type("\ncontroller.queue.forg")
    expect(cell.editor.get_by_role("option")).to_have_text(["forget(key)"])
    page.keyboard.press("Tab")
    page.keyboard.type("(")
    expect(cell.editor.locator(".kcm-signature")).to_have_text("forget(key: str) -> None")
    page.keyboard.press("F12")
    found = page.locator(".kcm-file-browser .kcm-found")
    expect(found).to_contain_text("def forget")
    expect(found).to_be_in_viewport()

    page.get_by_label("Definition", exact=True).select_option(label="create_pods")
    expect(found.get_by_role("link")).to_have_attribute("href", "#cell-slow-start")
    page.locator(".kcm-files summary", has_text="pods.py").click()
    expect(page.locator(".kcm-file .kcm-changed")).to_have_text(["mine = 2  # <b>"] * 2)
    reader.edit("slow-start", "mine = 2", "mine = (")
    expect(page.locator(".kcm-file-browser")).to_contain_text("pods.py (chapter 3) is left out")
    reader.edit("slow-start", "mine = (", "mine = 3")

    cell.code.fill("spinning = True\nprint('started')\nwhile spinning: pass")
    page.keyboard.press("Control+Enter")
    expect(cell.result).to_contain_text("started")
    page.keyboard.type("\nspin")
    expect(cell.editor.get_by_role("option")).to_have_text(["spinning"])
    cell.button("Stop").click()
