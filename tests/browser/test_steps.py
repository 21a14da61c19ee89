"""Stepping through the reader's manager on the site, and the folds that shorten a chapter."""

import pytest
from playwright.sync_api import expect

from kcm_lite.workbook.cells import read_cells
from kcm_lite.workbook.modules import assemble
from tests.support.livecell import ON_DEMAND, Reader
from tests.support.trials import chosen

pytestmark = [pytest.mark.book, pytest.mark.usefixtures("built_with_python")]


@pytest.fixture
def reader(watched):
    yield Reader(watched)
    watched.check()


def go_to(film, text):
    film.get_by_text("All steps").click()
    film.locator(".kcm-steps button", has_text=text).first.click()


@pytest.mark.parametrize("chapter", chosen([1, 2, 3, 4, 5, 6, 8], usual=[1, 8]))
def test_the_steps_work_on_a_phone_without_python(reader, chapter):
    requests = []
    reader.page.on("request", lambda request: requests.append(request.url))
    reader.page.set_viewport_size({"width": 380, "height": 800})
    reader.open(chapter)
    films = reader.page.locator(".kcm-film").all()
    assert films
    for film in films:
        sentences = film.locator(".kcm-steps button").all_text_contents()
        film.get_by_role("button", name="One step forward").click()
        for key, number in ("ArrowRight", 1), ("ArrowRight", 2), ("ArrowLeft", 1):
            reader.page.keyboard.press(key)
            expect(film.locator(".kcm-say")).to_have_text(sentences[number])
        assert film.locator(".kcm-live").text_content() == sentences[1]  # for a screen reader
        film.get_by_role("slider").press("End")
        expect(film.locator(".kcm-say")).to_have_text(sentences[-1])
        assert film.evaluate("(film) => film.scrollWidth <= film.clientWidth + 1")
    assert not [url for url in requests if ON_DEMAND.search(url)]


def test_chapter_1_adds_the_parts_one_by_one(reader):
    reader.open(1)
    films = reader.page.locator(".kcm-film").all()
    parts = [film.locator(".kcm-inner:visible > .kcm-name").all_inner_texts() for film in films]
    assert parts == [[], ["informer", "tasks"], ["informer", "queue", "workers"]]


def test_an_edit_to_manage_replicas_and_its_effect_are_in_the_steps(reader):
    call = "await create_pods(controller, new_pod(rs), "
    line = f"{call}2 * (desired - len(pods)))  # <b>twice</b>"
    reader.open(3)
    reader.edit("manage-replicas", f"{call}desired - len(pods))", line)
    cell = reader.cell("replicaset-steps")
    cell.run()
    film = cell.result.locator(".kcm-film")
    go_to(film, "Your manager creates pod e")  # one was deleted, and d has replaced it
    expect(film.locator(".kcm-current")).to_contain_text(line)
    assert film.locator("b").count() == 0
    assert cell.root.locator(".kcm-film:visible").count() == 1

    reader.edit("manage-replicas", "2 * (", "1 // 0 * (")
    assert "ZeroDivisionError" in cell.run()
    film.get_by_role("slider").press("End")
    expect(film.locator(".kcm-say")).to_contain_text("This line raises ZeroDivisionError")
    expect(film.locator(".kcm-raises")).to_contain_text("1 // 0")


@pytest.mark.parametrize("width", [380, 1280])
def test_unchanged_lines_are_folded_until_the_reader_needs_them(reader, width):
    reader.page.set_viewport_size({"width": width, "height": 800})
    reader.open(6)
    first, second = reader.cell("expecting-worker"), reader.cell("expect-changes")
    original = second.code.input_value()
    for cell in first, second:
        assert cell.root.locator(".kcm-folded").count() >= 4
        assert cell.root.locator(".kcm-changed.kcm-folded").count() == 0
    first.root.locator(".kcm-fold").first.click()
    assert first.root.locator(".kcm-folded").count() == 0
    line = second.editor.locator(".kcm-line, .cm-line", has_text="def change_observed")
    line.hover()
    top = line.bounding_box()["y"]
    line.click(position={"x": 60, "y": 8})
    second.editor.locator(".cm-content").wait_for()
    assert line.bounding_box()["y"] == pytest.approx(top, abs=1)
    reader.page.keyboard.type("§")
    before = second.code.input_value().partition("§")[0]
    assert "    def change_observed(self".startswith(before.rpartition("\n")[2])
    assert before.count("\n") == original.partition("def change_observed")[0].count("\n")

    second.code.press("ControlOrMeta+Home")
    fold = second.editor.locator(".kcm-fold").first.element_handle()
    for _ in original.split("\n"):
        if fold.is_visible():
            reader.page.keyboard.press("ArrowDown")
    assert fold.is_hidden()


def test_a_chapter_ends_with_its_finished_files(reader):
    reader.open(4)
    listing = reader.page.locator(".kcm-files details", has_text="tracking.py")
    assert listing.locator("pre").is_hidden()
    source = assemble(cell for cell in read_cells() if cell.chapter <= 4)["tracking"].source()
    assert listing.locator("pre").text_content() == source


def test_a_diff_shows_indented_and_removed_lines(reader):
    reader.open(5)
    cell = reader.cell("deployment-creates-last")
    indented = cell.editor.locator(".kcm-indented", has_text="await ensure_new")
    expect(indented).to_be_visible()
    expect(cell.root.locator('.kcm-removed[data-text*="await ensure_new"]')).to_have_count(0)
    expect(cell.root.locator('.kcm-removed[data-text*="Replace all pods"]')).to_have_count(0)
    rewritten = reader.cell("deployment-scales-first").root
    expect(rewritten.locator('.kcm-removed[data-text*="paused"]')).to_be_visible()
    cell.open_editor()
    expect(indented).to_be_visible()
    reader.edit("deployment-creates-last", "    for rs in rollout.old:\n", "")
    cell.root.get_by_text("Removed lines: 1").click()
    expect(cell.root.locator(".kcm-removed-list")).to_contain_text("for rs in rollout.old:")


def test_a_rename_gets_a_warning_and_a_long_run_says_how_to_stop(reader):
    reader.open(3)
    cell = reader.edit("slow-start", "def create_pods", "def make_pods")
    assert "its callers now use the earlier version" in cell.run()
    cell.code.fill("while True: pass")
    cell.button("Run").click()
    expect(cell.root.get_by_role("status")).to_contain_text("press Stop")
    cell.button("Stop").click()
    expect(cell.root.get_by_role("status")).to_have_text("Stopped.")


def test_the_player_and_an_error_recover_without_a_reload(watched):
    reader = Reader(watched)
    reader.page.route("**/steps.html*", lambda route: route.fulfill(status=503), times=1)
    reader.open(4)
    steps = reader.cell("job-lost-count")
    steps.run()
    expect(steps.result).to_contain_text("could not be downloaded")
    steps.run()
    expect(steps.result.locator(".kcm-film")).to_be_visible()

    broken = reader.edit("job-backoff", "2 **", "2 ** **")
    assert "SyntaxError" in broken.run()
    reader.edit("job-backoff", "2 ** **", "2 **")
    answer = "def seconds_until_failed(limit, seconds):\n"
    answer += "    return (limit + 1) * seconds + sum(map(job_backoff, range(1, limit + 1)))\n"
    answer += 'check("mini.time_to_fail", seconds_until_failed)'
    assert reader.cell("job-exercise-time").run(answer).startswith("Passed")
    assert broken.result.inner_text() == ""
