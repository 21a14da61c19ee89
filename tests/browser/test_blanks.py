"""The reader writes a chapter's central fix on the site, or reads on with the book's."""

import zipfile

import pytest
from playwright.sync_api import expect

from tests.support.blanks import CREATIONS_SATISFIED
from tests.support.livecell import ON_DEMAND, Reader

pytestmark = [pytest.mark.book, pytest.mark.usefixtures("built_with_python")]

WRONG = "def creations_satisfied(self, key):\n    return True"


@pytest.fixture
def reader(watched):
    yield Reader(watched)
    watched.check()


def outcome(root):
    root.locator(".kcm-jumps").get_by_text("Outcome").click()
    return root.locator(".kcm-say").inner_text()


def verdict_style(cell):
    """Return the icon and the color of the feedback."""
    return cell.result.locator("pre").first.evaluate(
        "(pre) => ['content', 'color'].map((name) => getComputedStyle(pre, '::before')[name])"
    )


@pytest.mark.full
def test_a_failed_exercise_is_not_called_done(reader):
    reader.open(4)
    cell = reader.edit("job-exercise-time", "raise NotImplementedError", "return 0")
    assert cell.run().startswith("Not yet")
    expect(cell.root.get_by_role("status")).to_have_text("Not yet. See the feedback below.")


def test_the_player_hides_the_books_version_until_it_is_asked_for(reader):
    reader.open(4)
    film = reader.cell("job-three-writes-plot").root.locator(".kcm-film")
    film.locator(".kcm-jumps").get_by_text("Status written").first.click()
    expect(film.locator(".kcm-spoiler")).to_be_visible()
    expect(film.locator(".kcm-current")).to_be_hidden()
    reader.show_book_version()
    expect(film.locator(".kcm-current")).to_be_visible()


def test_a_wrong_answer_shows_its_failing_case_and_the_corrected_one_is_downloaded(
    reader, tmp_path
):
    reader.open(6)
    blank, book = reader.cell("your-expectations"), reader.cell("expect-creations")
    assert "Not yet: the key must wait" in blank.run(WRONG)
    expect(blank.root.get_by_role("status").first).to_have_text("Not yet. See the feedback below.")
    assert "Case: " in blank.result.locator(".kcm-not-passed").inner_text()
    assert blank.result.locator(".kcm-film").count() == 0 and book.root.is_hidden()
    failed = verdict_style(blank)

    blank.button("Use the book's version").click()
    assert "your package has the book's version" in blank.run() and book.root.is_visible()
    assert "as desired" in outcome(blank.result)
    blank.button("Undo reset").click()
    assert blank.code.input_value() == WRONG

    assert blank.run(CREATIONS_SATISFIED).startswith("Passed") and "as desired" in outcome(
        blank.result
    )
    assert all(one != other for one, other in zip(failed, verdict_style(blank), strict=True))
    expect(blank.result.get_by_role("button", name="queue", exact=True)).to_have_css(
        "background-color", "rgba(0, 0, 0, 0)"
    )
    reader.open(7)
    wheel, _ = reader.cell("closing-download").download(tmp_path)
    source = zipfile.Path(wheel, "my_manager/expectations.py").read_text()
    assert "        self.queue.add_after(key, my_wait)\n" in source
    assert source.count("def creations_satisfied") == 1


def test_a_reader_who_writes_nothing_needs_no_python(reader):
    requests = []
    reader.page.on("request", lambda request: requests.append(request.url))
    reader.open(1)
    assert "3 too many" in outcome(reader.cell("startup-eager").root)
    assert "as desired" in outcome(reader.cell("startup-queued").root)
    expect(reader.cell("work-queue").root).to_be_hidden()
    reader.cell("your-queue-add").button("Show the book's version").click()
    expect(reader.cell("work-queue").root).to_be_visible()
    reader.page.wait_for_timeout(1000)
    assert not reader.page.workers and not [url for url in requests if ON_DEMAND.search(url)]
    assert reader.unsaved.is_hidden()
    assert reader.page.locator('.cell .copybtn:not([tabindex="-1"])').count() == 0


def test_an_edit_to_a_cell_that_no_longer_exists_is_shown(reader):
    reader.open(8)
    for cell_id in "replicaset-exercise-waste", "ensure", "slow-start":
        reader.store_draft(cell_id, {"code": f"mine = '<b>{cell_id}'", "base": ""})
    reader.page.reload()
    dropped = reader.choose("Edits").locator("ul", has_text="Set this edit aside")
    for button in dropped.get_by_role("button", name="Show").all():
        button.click()
    assert "slow-start" not in dropped.inner_text()
    for cell_id in "replicaset-exercise-waste", "ensure":
        expect(dropped.locator("pre", has_text=f"mine = '<b>{cell_id}'")).to_be_visible()
