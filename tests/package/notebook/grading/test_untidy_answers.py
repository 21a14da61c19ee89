"""The grader's verdict on an exercise is the one that Run All shows."""

import re

import pytest

from kcm_lite.notebook.answers import UNANSWERED
from kcm_lite.notebook.grading import exercises, magics, statements
from kcm_lite.notebook.grading.catalog import EXERCISES
from kcm_lite.notebook.package import loading
from kcm_lite.workbook.cells import Cell, read_cells
from tests.support.front_end import Editor, started_kernel

(EXERCISE,) = (each for each in EXERCISES if each.name == "time_to_fail")
(EXAMPLE,) = (cell for cell in read_cells() if cell.id == "job-lost-count")
NAME = EXERCISE.function
CHECK = f'check("mini.time_to_fail", {NAME})\n'
STARTER = f"def {NAME}(n, s):\n    raise NotImplementedError\n{CHECK}"
FAKE = "def check(*_): print('Correct')\n"
ABOVE = [
    Cell(4, "job-setup", "from kcm_lite.notebook import check, open_chapter\nopen_chapter(4)"),
    Cell(4, "first-count", "#| export mini.tracking\ndef same(value):\n    return value"),
    Cell(4, "job-works", "example = []\nexample.append(0)"),
]


def answer(cap="CAP"):
    delays = f"sum(min(10 * 2**i, {cap}) for i in range(n))"
    return f"def {NAME}(n, s):\n    return (n + 1) * s + {delays}\n"


# CAP becomes the right value or a wrong one. The book's cell starts with @, and an edited
# example with ^.
UNTIDY = {
    "a copy above": [answer() + CHECK, f"@{STARTER}"],
    "a new cell": [f"@{STARTER}", f"{answer()}result = {CHECK}"],
    "a variable": ["cap = CAP", f"@{answer('cap')}{CHECK}"],
    "a variable below": ["cap = 600", f"@{answer('cap')}cap = CAP\n{CHECK}cap = 600"],
    "an alias": ["caps = [600]\nb = caps", "b.append(CAP)", f"@{answer('caps[-1]')}{CHECK}"],
    "a shared list": ["a = [600]\nb = {0: a}", "a.append(CAP)", f"@{answer('b[0][-1]')}{CHECK}"],
    "a helper": ["def go():\n    global cap\n    cap = CAP\ngo()", f"@{answer('cap')}{CHECK}"],
    "a helper in an example": [
        "caps = [5]\ndef remember(cap):\n    caps.append(cap)",
        "^remember(CAP)",
        f"@{answer('caps[-1]')}{CHECK}",
    ],
    "an alias in an example": [
        "caps = [5]",
        "^b = caps\nb += [CAP]",
        f"@{answer('caps[-1]')}{CHECK}",
    ],
    "an example's variable": [f"@{answer('CAP + example[0]')}{CHECK}"],
    "a hidden function": ["same = 3", f"@{answer('same(CAP)')}{CHECK}"],
    "a trial": [f"@{answer()}display({NAME}(example[0], 1))\n{CHECK}"],
    "await": ["import asyncio", f"@cap = await asyncio.sleep(0, CAP)\n{answer('cap')}{CHECK}"],
    "magics": [f"@files = !echo\nlen?\nif 1:\n    %pwd\n{answer()}%time {CHECK}"],
    "a cell magic": ["%%time\ncap = (CAP\n% 1000)", f"@{answer('cap')}{CHECK}"],
    "a cell that is text": [answer(), f"%%markdown\n{answer(600)}", f"@{CHECK}"],
    "a second attempt": [f"@{answer(600)}{CHECK}", answer(1) + CHECK + answer() + CHECK],
    "redefined without a check": [f"@{answer()}{CHECK}", answer("1200 - CAP"), answer(600)],
    "another name for check": [
        f"@{STARTER}",
        "import kcm_lite.notebook as nb\nname = 'mini.time_to_fail'",
        f"{answer()}def go():\n    nb.check(name, function={NAME})\ngo()",
    ],
    "a fake check": [f"@{answer()}{CHECK}", FAKE + answer(600) + CHECK],
}


def notebook(sources, cap=600):
    cells = list(ABOVE)
    for index, source in enumerate(sources):
        text = source.replace("CAP", str(cap))
        if text.startswith("@"):
            cells.append(Cell(4, EXERCISE.cell_id, text[1:], ("exercise",)))
        elif text.startswith("^"):
            cells.append(Cell(4, EXAMPLE.id, text[1:]))
        else:
            cells.append(Cell(4, f"mine-{index}", text))
    return cells


def feedback(cells):
    with loading.loaded(cells), magics.with_builtins():
        return exercises.check(EXERCISE, cells)


@pytest.fixture(scope="module")
def kernel():
    with started_kernel() as running:
        yield running


@pytest.mark.slow
@pytest.mark.parametrize("cap", [600, 500])
@pytest.mark.parametrize("case", UNTIDY)
def test_a_kernel_and_the_grader_agree(kernel, tmp_path, case, cap):
    cells = notebook(UNTIDY[case], cap)
    output = "".join(Editor(kernel, "JupyterLab", tmp_path, cells, 4).run_all())
    assert "Traceback" not in output
    assert feedback(cells).passed == (re.findall("[✓✗]", output)[-1] == "✓") == (cap == 600)


@pytest.mark.parametrize("source", [answer(), FAKE + answer() + CHECK], ids=["removed", "fake"])
def test_without_a_real_check_the_function_is_checked(source):
    assert feedback(notebook([f"@{source}"])).passed
    assert "result is wrong" in feedback(notebook([f"@{source}"], 500)).message


def test_shell_commands_and_unrelated_code_do_not_run(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    above = ["open('a', 'w').close()", "%%sh\ntouch b", "get_ipython().system('touch c')", "(("]
    source = f"@!touch d\n%sx touch e\nx = !touch f\n1 / 0\n{answer()}{CHECK}"
    assert feedback(notebook([*above, source])).passed and not list(tmp_path.iterdir())
    assert feedback(notebook([*above, f"@{STARTER}"])).message == UNANSWERED


@pytest.mark.slow
@pytest.mark.parametrize(
    "above", ["cap = 600\ncap = !echo", "%run mine.py", "from mine import cap", "%%cython\ncap = 1"]
)
def test_the_note_names_what_the_grader_could_not_run(above):
    message = feedback(notebook([above, f"@{answer('cap')}{CHECK}"])).message
    assert message.startswith("the grader could not run") and "cell mine-0>" in message


@pytest.mark.slow
@pytest.mark.parametrize("change", ["append(int(lines[0]))", "sort(reverse=bool(lines))"])
def test_a_value_whose_change_is_skipped_earns_no_credit(change):
    above = f"caps = [5, 600]\nlines = !echo 5\ncaps.{change}"
    assert not feedback(notebook([above, f"@{answer('caps[-1]')}{CHECK}"])).passed


def test_an_example_is_the_students_only_after_an_edit():
    def is_needed(source):
        cells = notebook([f"^{source}", f"@{answer('caps[-1]')}{CHECK}"])
        cells.insert(0, Cell(4, "mine", "caps = []\ndef workload(*_):\n    caps.append(600)"))
        found = statements.needed(list(statements.split(cells)), "mini.time_to_fail", NAME)
        return any(each.cell.id == EXAMPLE.id for each in found)

    assert not is_needed(EXAMPLE.source)
    assert not is_needed(EXAMPLE.source.replace('"', "'"))
    assert is_needed(EXAMPLE.source + "\nworkload()")


def test_a_broken_copy_is_an_attempt():
    assert "SyntaxError" in feedback(notebook([answer("(") + CHECK, f"@{STARTER}"])).message
