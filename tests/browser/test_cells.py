"""Live cells on the static site: editing, drafts, running, and the book's exercises."""

import ast
import json
import re

import pytest
from playwright.sync_api import expect

from kcm_book.page_lists import LESSONS
from tests.support.browser import moved_pages
from tests.support.definitions import replaced
from tests.support.livecell import ON_DEMAND, Cell
from tests.support.notebooks import runnable_examples
from tests.support.tools import ROOT
from tests.support.trials import chosen, marked

pytestmark = [pytest.mark.book, pytest.mark.usefixtures("built_with_python")]

NOTEBOOKS = {
    folder + path.stem: json.loads(path.read_bytes())["cells"]
    for folder in ("", "kubernetes/", "guides/", "reference/")
    for path in sorted(ROOT.glob(f"book/{folder}*.ipynb"))
}
CHAPTER = "kubernetes/09_replicaset_in_depth"
SOLUTION = re.compile(r"<summary>Solution</summary>.*?```python\n(.*?)```", re.DOTALL)


def tagged(chapter, tag):
    return [cell for cell in NOTEBOOKS[chapter] if tag in cell["metadata"].get("tags", ())]


def solved(chapter, starter):
    """Return an exercise's starter with the book's solution inserted before the check."""
    cells = NOTEBOOKS[chapter]
    solution = SOLUTION.search("".join(cells[cells.index(starter) + 1]["source"]))[1]
    return "".join(starter["source"]).replace("\ncheck(", f"\n{solution}\ncheck(")


def suggested_edit(chapter, experiment):
    """Return an experiment's exported cell, and the old and new text of its edit."""
    cells = NOTEBOOKS[chapter]
    *_, exported = (c for c in cells[: cells.index(experiment)] if c in tagged(chapter, "live"))
    (call,) = (
        node
        for node in ast.walk(ast.parse("".join(experiment["source"])))
        if isinstance(node, ast.Call) and ast.unparse(node.func) == "compare_edit"
    )
    *_, old, new = [*call.args, *(keyword.value for keyword in call.keywords)]
    return exported, old.value, new.value


@pytest.fixture
def page(watched):
    watched.page.goto(f"{watched.origin}book/{CHAPTER}.html")
    yield watched.page
    watched.check()


@pytest.fixture
def cell(page):
    return Cell(page, tagged(CHAPTER, "exercise")[0])


@pytest.mark.full
def test_a_readers_own_yaml_becomes_a_plot(watched):
    guide = "guides/use_the_python_library"
    watched.page.goto(f"{watched.origin}book/{guide}.html")
    cell = Cell(watched.page, {"id": "library-apply"})
    cell.run(replaced(cell.code.input_value(), "shop", "mine"))
    expect(cell.result.locator(".gtitle")).to_contain_text("mine")
    watched.check()


def examples(chapter):
    ids = {cell.id for cell in runnable_examples(chapter)}
    return [cell for cell in NOTEBOOKS[chapter] if cell["id"] in ids]


WITH_LIVE_CELLS = [name for name in NOTEBOOKS if f"book/{name}.ipynb" in LESSONS]
WITH_TIME_ZONES = "kubernetes/22_cronjob"
TRIED = chosen(WITH_LIVE_CELLS, usual=["kubernetes/11_job_in_depth", WITH_TIME_ZONES])


@pytest.mark.parametrize("chapter", marked(TRIED, usual=[WITH_TIME_ZONES]))
def test_every_live_cell_runs_in_the_browser(watched, chapter):
    """Solutions pass, suggested edits apply, and other cells print what the book shows."""
    watched.page.goto(f"{watched.origin}book/{chapter}.html")
    for source in examples(chapter):
        cell = Cell(watched.page, source)
        if source in tagged(chapter, "exercise"):
            output = cell.run(solved(chapter, source))
            assert "Passed:" in output, output
        else:
            if cell.button("Run").count() == 0:
                cell.root.locator("summary").click()
            output = cell.run()
            assert "Done" in cell.root.get_by_role("status").first.inner_text(), output
            for printed in cell.root.locator(".cell_output .stream pre").all_text_contents():
                assert printed.strip() in output
        if source in tagged(chapter, "experiment"):
            preview = cell.lines()
            exported, old, new = suggested_edit(chapter, source)
            code = Cell(watched.page, exported).code
            shipped = code.input_value()
            code.fill(replaced(shipped, old, new))
            output = cell.run()
            assert "your edit" in output, output
            assert cell.lines() == preview
            code.fill(shipped)  # the edit would change what later cells print
    watched.check()


@pytest.fixture
def shared_cell(shared):
    """The same cell, in a page whose Python keeps running between tests."""
    if CHAPTER not in shared.page.url:
        shared.page.goto(f"{shared.origin}book/{CHAPTER}.html")
    cell = Cell(shared.page, starter := tagged(CHAPTER, "exercise")[0])
    yield cell
    cell.code.fill("".join(starter["source"]) + " ")  # Reset would start a new Python
    shared.check()


def test_an_exercise_is_solved_first_wrongly_and_then_correctly(shared_cell):
    cell = shared_cell
    assert cell.root.locator(".cell_output").count() == 0, "it would judge code that has not run"
    starter = cell.code.input_value()
    output = cell.run(starter.replace("raise NotImplementedError", "return None"))
    assert "Not yet:" in output and "Passed" not in output

    line = starter.partition("raise NotImplementedError")[0].count("\n") + 1
    output = cell.run(starter.replace("raise NotImplementedError", "return 1 / 0"))
    assert f'"<cell>", line {line}' in output and "return 1 / 0" in output

    cell.code.fill(solved(CHAPTER, tagged(CHAPTER, "exercise")[0]))
    cell.code.press("Control+Enter")
    assert "Passed:" in cell.output() and "Not yet" not in cell.output()
    assert cell.lines()
    expect(cell.result).to_be_in_viewport()


def test_an_edit_changes_the_plot_and_a_broken_edit_blocks_no_exercise(shared_cell):
    cell = shared_cell
    page = cell.page
    source = tagged(CHAPTER, "experiment")[0]
    exported, old, new = suggested_edit(CHAPTER, source)
    exported, experiment = Cell(page, exported), Cell(page, source)
    original = exported.code.input_value()

    assert "your edit" in exported.run(f"{original}\nUNUSED = 1")
    shipped, edited = exported.lines()
    assert edited == shipped
    exported.run(replaced(original, old, new))
    shipped, edited = exported.lines()
    assert edited != shipped

    exported.code.fill(f"{original}\ndef broken(:")
    last_line = exported.editor.locator(".cm-lineNumbers").inner_text().split()[-1]
    assert re.search(f'"the cell (in|of) [^<"]+", line {last_line}\n', experiment.run())
    experiment.result.get_by_role("link").first.click()
    expect(exported.root).to_be_in_viewport()
    assert exported.output() == "", "the plot of the previous edit is removed"
    assert "Passed:" in cell.run(solved(CHAPTER, tagged(CHAPTER, "exercise")[0]))

    exported.button("Reset").click()
    assert experiment.root.locator(".cell_output").is_visible()
    assert "suggested edit" in experiment.run()


@pytest.mark.full
def test_an_edit_reaches_the_examples_below_until_it_is_reset(shared_cell):
    page = shared_cell.page
    exported = Cell(page, {"id": "edf2d2f6"})
    above = Cell(page, {"id": "rs-run-handlers"})
    below = Cell(page, {"id": "rs-quota-calls"})
    widget = page.locator("#cell-slow-start-explorer")
    label = "(cell) => getComputedStyle(cell.querySelector('.cell_output'), '::before').content"
    expect(widget).to_contain_text("its controls work here, with the book's code")
    assert "201 201 403\n" in below.run()

    exported.code.fill(replaced(exported.code.input_value(), "SIZE = 1", "SIZE = 5"))
    expect(below.result).to_contain_class("kcm-before-edits")
    assert "without your edits" in widget.evaluate(label)
    assert above.root.evaluate(label) == "none"
    assert "201 201 403 403 403" in below.run()
    expect(below.result).not_to_contain_class("kcm-before-edits")

    exported.button("Reset").click()
    assert below.output() == "" and widget.evaluate(label) == "none"
    assert "201 201 403\n" in below.run()


def test_a_package_cell_is_editable_or_says_where_it_is(page):
    hint = "to edit it, use Binder or make lab"
    editable = page.locator(".kcm-exported:has(.kcm-editor)")
    locked = page.locator(".kcm-exported:not(:has(.kcm-editor))")
    expect(editable).to_have_count(len(tagged(CHAPTER, "live")))
    expect(editable.filter(has_text=hint)).to_have_count(0)
    assert locked.count() == locked.filter(has_text=hint).count() > 0


def test_a_printed_table_scrolls_on_a_phone_and_a_sentence_wraps(shared_cell):
    cell = shared_cell
    size = cell.page.viewport_size
    cell.page.set_viewport_size({"width": 380, "height": 800})
    for text, scrolls in ("NAME   READY   ", True), ("Some words. ", False), ("FAIL  No. ", False):
        cell.run(f"print({text!r} * 6)")
        printed = cell.result.locator("pre")
        assert printed.evaluate("(pre) => pre.scrollWidth > pre.clientWidth") == scrolls
        assert cell.page.evaluate("document.documentElement.scrollWidth") <= 380
    cell.page.set_viewport_size(size)


def test_a_double_click_does_not_stop_its_own_run(shared_cell):
    shared_cell.code.fill("6 * 7")
    shared_cell.button("Run").dblclick()
    assert shared_cell.output() == "42\n"


def test_stop_ends_an_infinite_loop(shared_cell):
    cell = shared_cell
    for code, shown in (
        ("print('looping')\nwhile True: pass", "looping"),
        ("while True: print('again')", "Output truncated"),
    ):
        cell.code.fill(code)
        cell.code.press("Shift+Enter")
        cell.result.filter(has_text=shown).wait_for()
        cell.button("Stop").click()
        assert shown in cell.output()
        assert cell.root.get_by_role("status").inner_text() == "Stopped."
    assert "SystemExit" in cell.run("raise SystemExit")
    assert "EOFError" in cell.run("input()")
    assert cell.run("6 * 7") == "42\n"


def test_files_load_on_demand_and_markup_stays_text(watched):
    urls = []
    watched.page.on("request", lambda request: urls.append(request.url))
    watched.open(f"book/{CHAPTER}.html")
    cell = Cell(watched.page, tagged(CHAPTER, "exercise")[0])

    def loaded():
        return [url.rpartition("/")[2] for url in urls if ON_DEMAND.search(url)]

    assert loaded() == []
    markup = "<img src=x>"
    cell.code.fill(
        "from kcm_lite.notebook import plot_steps\n"
        f"print(text := '{markup}')\n"
        "plot_steps({text: [(0, 1), (1, 2)]}, x_title=text, y_title=text, caption=text)\n"
        "raise ValueError(text)"
    )
    cell.root.locator(".kcm-editor .s2", has_text=markup).wait_for()
    assert cell.run().count(markup) >= 3
    assert cell.lines() and not cell.root.locator("img").count()
    assert "sources.zip" in loaded() and {"zones.zip", "more_stdlib.zip"}.isdisjoint(loaded())

    # Byte 4 of a .pyc file is 1 if it was precompiled, and 0 if the browser compiled it.
    flags = "import kcm_lite.clock as m; open(m.__spec__.cached, 'rb').read()[4]"
    assert cell.run(flags) == "1\n"
    watched.check()


def test_python_restarts_after_a_failed_download_and_after_a_crash(context, address):
    context.route("**/packages.zip", lambda route: route.fulfill(status=503))
    cell = Cell(context.new_page(), tagged(CHAPTER, "exercise")[0])
    cell.page.goto(f"{address}book/{CHAPTER}.html")
    cell.run("6 * 7")
    assert "503" in cell.root.get_by_role("status").inner_text()
    context.unroute("**/packages.zip")
    cell.run(
        "import sys; sys.setrecursionlimit(10**7)\n"
        "class A:\n    def __repr__(self): return repr(self)\n"
        "A()"
    )
    assert "call stack" in cell.root.get_by_role("status").inner_text()
    assert cell.run("6 * 7") == "42\n"


@pytest.mark.usefixtures("without_python")
def test_a_draft_survives_a_reload_and_a_reset_can_be_undone(page, cell):
    other = Cell(page, tagged(CHAPTER, "experiment")[0])
    original, untouched = cell.code.input_value(), other.code.input_value()
    assert cell.button("Reset").is_disabled()
    cell.code.fill("mine = 1")
    page.reload()
    assert (cell.code.input_value(), other.code.input_value()) == ("mine = 1", untouched)
    assert not cell.notice.is_visible()

    cell.button("Reset").click()
    assert cell.code.input_value() == original
    cell.open_editor()
    cell.code.press("ControlOrMeta+z")
    assert cell.code.input_value() == "mine = 1"

    cell.button("Reset").click()
    page.reload()
    assert cell.code.input_value() == original
    cell.button("Undo reset").click()
    assert cell.code.input_value() == "mine = 1"


def test_drafts_from_the_chapters_old_addresses_are_kept(page):
    old = [name for name, new in moved_pages().items() if new == f"book/{CHAPTER}"]
    drafts = list(zip(old, tagged(CHAPTER, "live") + examples(CHAPTER), strict=False))
    assert len(drafts) > 1
    save = "([key, code]) => localStorage.setItem(key, JSON.stringify({code}))"
    for name, source in drafts:
        page.evaluate(save, [f"kcm-draft:/{name}#{source['id']}", f"# from {name}"])
    page.reload()
    keys = page.evaluate("Object.keys(localStorage)")
    for name, source in drafts:
        assert Cell(page, source).code.input_value() == f"# from {name}"
        assert f"kcm-draft:/{name}#{source['id']}" not in keys, "it would return after an undo"


@pytest.mark.usefixtures("without_python")
def test_a_draft_of_a_changed_cell_is_kept_and_flagged(page, cell):
    cell.code.fill("mine = 1")
    updated = page.request.get(page.url).text().replace("NotImplementedError", "Updated")
    page.route(page.url, lambda route: route.fulfill(body=updated, content_type="text/html"))
    page.reload()
    assert cell.code.input_value() == "mine = 1"
    assert "has changed" in cell.notice.inner_text()
    cell.button("Reset").click()
    assert "raise Updated" in cell.code.input_value()
    assert not cell.notice.is_visible()


@pytest.mark.full
def test_a_live_cell_of_an_authors_page_runs_alone(page, cell):
    unmarked = page.request.get(page.url).text().replace(" data-lesson", "")
    page.route(page.url, lambda route: route.fulfill(body=unmarked, content_type="text/html"))
    page.reload()
    assert "NameError" in cell.run("pod_quota(1)")


@pytest.mark.usefixtures("without_python")
def test_a_second_tab_follows_the_draft(page, cell):
    second = Cell(page.context.new_page(), tagged(CHAPTER, "exercise")[0])
    second.page.goto(page.url)
    second.code.fill("mine = 2")
    cell.root.filter(has_text="mine = 2").wait_for()


@pytest.mark.usefixtures("without_python")
def test_editing_works_without_storage(context, address):
    context.add_init_script(
        "Object.defineProperty(window, 'localStorage', {get() { throw new Error('blocked'); }})"
    )
    cell = Cell(context.new_page(), tagged(CHAPTER, "exercise")[0])
    cell.page.goto(f"{address}book/{CHAPTER}.html")
    cell.code.fill("mine = 1")
    assert "cannot save" in cell.notice.inner_text()
    cell.button("Reset").click()
    cell.button("Undo reset").click()
    assert cell.code.input_value() == "mine = 1"


@pytest.mark.usefixtures("without_python")
def test_the_keyboard_indents_and_is_never_trapped(page, cell):
    def after(*keys):
        for key in keys:
            page.keyboard.press(key)
        return cell.code.input_value()

    original = cell.code.input_value()
    cell.code.focus()
    assert after("Tab") == original
    expect(cell.code).not_to_be_focused()

    cell.open_editor()
    cell.code.fill("")
    page.keyboard.type("def f(x):  # why\nif x == '#':\nreturn 1\n")
    typed = "def f(x):  # why\n    if x == '#':\n        return 1\n"
    assert after() == f"{typed}    "
    assert after("Tab") == f"{typed}        "
    assert after("Backspace", "Shift+Tab") == typed
    indented = after("ControlOrMeta+a", "Tab")
    assert indented.splitlines() == [f"    {line}" for line in typed.splitlines()]
    assert after("Shift+Tab") == typed
    assert after("Escape", "Tab") == typed
    expect(cell.code).not_to_be_focused()


@pytest.mark.usefixtures("without_python")
def test_a_long_line_does_not_widen_the_page(page, cell):
    """A tablet scrolls to the caret, and a phone wraps the line."""
    cell.open_editor()
    for width, scrolls in ((700, True), (380, False)):
        page.set_viewport_size({"width": width, "height": 800})
        cell.code.fill("x = 1\n" * 30 + "        y = 1" + " + 1" * 30 + " + 777")
        page.keyboard.type(" + 2")
        scroller = cell.editor.locator(".cm-scroller")
        assert scroller.evaluate("(s) => s.scrollWidth > s.clientWidth") == scrolls
        assert page.evaluate("document.documentElement.scrollWidth") <= width

    page.reload()  # a click in the wrapped preview must find its place in the text
    cell.root.locator(".kcm-editor .mi", has_text="777").click()
    page.keyboard.type("0")
    assert cell.code.input_value().endswith((" + 7077 + 2", " + 7707 + 2"))
