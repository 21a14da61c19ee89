"""The answers in *Teach a workshop* are what the chapters compute for its questions."""

import asyncio
import re

import pytest

from kcm_book.export import workshop
from kcm_lite.mini.workqueue import WorkQueue
from kcm_lite.workbook.cells import read_cells
from tests.support.definitions import replaced
from tests.support.on_site import run

PARTS = dict(workshop.PART.findall(workshop.PAGE.read_text("utf-8")))
SOURCES = {cell.id: cell.source for cell in read_cells()}
QUEUE, EXPORT = "3. A work queue", "12. Export"
RESULTS = {
    # Where the teacher reads each number of the answer
    "1. A control loop": r"The cluster has (\d+) active pods",
    "2. An informer": r"requests, (\d+) pods",
    "4. Wait for the caches": r"(\d+) pods",
    "5. Leader election": r"([\d.]+) s  manager-2  Became the leader",
    "6. Workers and the rate limit": r"syncs took ([\d.]+) s",
    "7. Options to config": r"(\d+) workers",
    "8. ReplicaSet": r"in batch (\d+)",
    "9. Job": r"failed after (\d+) s",
    "10. Deployment": r"ready pods: (\d+)\. Highest number of active pods: (\d+)",
    "11. Expectations": r"(\d+) pods were created without",
}


def question(title):
    (text,) = workshop.QUESTION.findall(PARTS[title])
    return text


def answer(title):
    """Return the bold start of a part's folded answer."""
    return re.search(r"<summary>Answer</summary>\s+\*\*(.+?)\*\* \w", PARTS[title])[1]


def numbers(text):
    return re.findall(r"\d+(?:\.\d+)?", text)


def result(title, output):
    assert "traceback" not in output, output["traceback"]
    last_step = output["steps"]["beats"][-1]["say"] if "steps" in output else ""
    shown = output["text"] + output.get("caption", "") + last_step
    return list(re.search(RESULTS[title], shown).groups())


def test_every_part_has_one_question_and_a_folded_answer():
    assert PARTS.keys() == {*RESULTS, QUEUE, EXPORT}
    for title, part in PARTS.items():
        assert part.index(question(title)) < part.index("<details>") < part.rindex(answer(title))


@pytest.mark.slow
@pytest.mark.parametrize("title", RESULTS)
def test_the_answer_appears_only_after_the_questions_change(title):
    ((_, cell),) = workshop.LINK.findall(question(title))
    source = SOURCES[cell]
    for old, new in workshop.CHANGE.findall(question(title)):
        source = replaced(source, old, new)
    settings = dict(workshop.SETTING.findall(question(title)))
    before, after = run(cell), run(cell, settings=settings, **{cell: source})
    for control in before.get("controls", []):
        if control["label"] in settings:
            assert settings[control["label"]] in set(control["options"]) - {control["initial"]}
    assert result(title, after) == numbers(answer(title)) != result(title, before)


def test_the_answer_about_the_work_queue():
    waiting, during = map(int, re.findall(r"(\d+) times", question(QUEUE)))

    async def count_syncs():
        queue, syncs = WorkQueue(), 0
        for _ in range(waiting):
            queue.add("key")
        while not queue.ready.empty():
            await queue.get()
            syncs += 1
            for _ in range(during if syncs == 1 else 0):
                queue.add("key")
            queue.done("key")
        return syncs

    assert numbers(answer(QUEUE)) == [str(asyncio.run(count_syncs()))]
