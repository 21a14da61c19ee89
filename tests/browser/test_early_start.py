"""After a run, the next Python starts before the reader needs it."""

import pytest
from playwright.sync_api import expect

from tests.support.browser import stop_clock
from tests.support.livecell import Cell

pytestmark = [pytest.mark.book, pytest.mark.usefixtures("built_with_python")]

CHAPTER = "book/4_job.html"
GUIDE = "book/guides/use_the_python_library.html"
DELAY = 2000  # milliseconds

# Records what each Python is sent. A run finishes immediately, unless its code is "endless".
STAND_IN = """
window.pythons = [];
window.Worker = class {
  messages = [];
  constructor() { pythons.push(this); }
  terminate() { this.isTerminated = true; }
  reply(data) { queueMicrotask(() => this.onmessage({ data })); }
  postMessage(message) {
    const { id, question } = message;
    if (this.messages.push(message) === 1) this.reply({ ready: true });
    if (question) return this.reply({ id, answer: undefined });
    if (!id) return;
    this.reply({ id, started: true });
    if (!JSON.stringify(message).includes("endless")) this.reply({ id, result: true });
  }
};
"""
STATES = """pythons.map(({ isTerminated, messages }) =>
  isTerminated ? "terminated"
  : messages.some(({ id, question }) => id && !question) ? "used" : "unused")"""
HIDE = """(value) => {
  Object.defineProperty(document, "hidden", { value, configurable: true });
  document.dispatchEvent(new Event("visibilitychange"));
}"""


class Tab:
    """A tab with a stopped clock, in which Python is a stand-in."""

    def __init__(self, watched):
        self.page, self.origin, self.check = watched.page, watched.origin, watched.check
        self.page.add_init_script(STAND_IN)
        stop_clock(self.page.context)
        self.cell = Cell(self.page, {"id": "library-flaky"})

    def open(self, path=GUIDE):
        self.page.goto(self.origin + path)

    def pythons_after_delay(self):
        self.page.clock.run_for(DELAY)
        return self.page.evaluate(STATES)


@pytest.fixture
def context(context):
    context.add_init_script("window.savesData = false")
    # On a busy machine, the page would give up on the server, and keep its old Python.
    context.add_init_script("void (AbortSignal.timeout = () => undefined)")
    return context


@pytest.fixture
def tab(watched):
    return Tab(watched)


def test_the_next_page_starts_python_only_after_a_run_and_sends_it_no_run(tab):
    tab.open()
    assert tab.pythons_after_delay() == []
    tab.cell.run()

    tab.open(CHAPTER)
    assert tab.page.evaluate(STATES) == []
    assert tab.pythons_after_delay() == ["unused"]
    Cell(tab.page, {"id": "job-backs-off"}).run()
    assert tab.pythons_after_delay() == ["used"]
    tab.check()


def test_a_reset_and_a_stop_each_start_one_python(tab):
    tab.open()
    tab.cell.run("6 * 7")
    assert tab.pythons_after_delay() == ["used"]
    tab.cell.button("Reset").click()
    tab.page.clock.run_for(DELAY)
    tab.page.wait_for_function("pythons.length === 2")
    assert tab.pythons_after_delay() == ["terminated", "unused"]

    tab.cell.code.fill("endless")
    tab.cell.button("Run").click()
    expect(tab.cell.root.get_by_role("status")).to_have_text("Running …")
    tab.cell.button("Stop").click()
    assert tab.pythons_after_delay() == ["terminated", "terminated", "unused"]

    # This Python has not run the edit, so it can stay.
    tab.cell.button("Reset").click()
    tab.cell.run()
    assert tab.pythons_after_delay() == ["terminated", "terminated", "used"]
    tab.check()


def test_python_does_not_start_in_a_hidden_tab_or_if_the_browser_saves_data(tab):
    tab.open()
    tab.cell.run()
    tab.open()
    tab.page.evaluate(HIDE, True)
    assert tab.pythons_after_delay() == []

    tab.page.evaluate("window.savesData = true")
    tab.page.evaluate(HIDE, False)
    assert tab.pythons_after_delay() == []

    tab.page.evaluate("window.savesData = false")
    tab.page.evaluate(HIDE, False)
    assert tab.pythons_after_delay() == ["unused"]


@pytest.mark.full
def test_the_real_python_starts_by_itself_without_the_readers_changes(watched):
    page = watched.page
    changing, later = Cell(page, {"id": "job-scratch"}), Cell(page, {"id": "job-backs-off"})
    page.goto(watched.origin + CHAPTER)
    changing.run("6 * 7")
    changing.code.fill("while True: pass")
    with page.expect_worker():
        page.reload()
    assert changing.run("import os\nos.environ['MINE'] = 'yes'\n6 * 8") == "48\n"
    with page.expect_worker():
        changing.button("Reset").click()
    assert later.run("import os\nos.environ.get('MINE', 'no')") == "'no'\n"
    watched.check()
