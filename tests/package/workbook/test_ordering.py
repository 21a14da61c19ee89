"""A module's file reads from top to bottom, and does the same as its cells when it is imported."""

import ast
import random
from dataclasses import replace

import pytest

from kcm_lite.workbook import editions
from kcm_lite.workbook.cells import SHIPPED_CHAPTERS, Cell, read_cells
from kcm_lite.workbook.editions import Edition
from kcm_lite.workbook.modules import assemble
from tests.support import recorded_book
from tests.support.trials import marked

MANAGER = assemble(cell for cell in read_cells() if cell.chapter <= SHIPPED_CHAPTERS)


def cells_of(*sources):
    return [Cell(1, f"cell-{n}", f"#| export mini.m\n{text}") for n, text in enumerate(sources)]


def module_of(*sources):
    return assemble(cells_of(*sources))["m"]


@pytest.fixture
def book_module(monkeypatch):
    """Like `module_of`, but for an author, whose cells are the current edition."""

    def build(*sources):
        monkeypatch.setattr(editions, "current", lambda: Edition("", cells_of(*sources)))
        return module_of(*sources)

    return build


def test_constants_come_first_and_steps_precede_their_caller_in_the_order_of_its_calls(book_module):
    module = book_module(
        "def sync(): pass",
        "def build(): return sync",
        "def report(): pass",
        "LIMIT = 3\ndef find(): return LIMIT",
        "def sync():\n    find()\n    report()",
    )
    body = ast.parse(module.source()).body
    assert ast.unparse(body[0]) == "LIMIT = 3"
    assert [node.name for node in body[1:]] == ["find", "report", "sync", "build"]


@pytest.mark.parametrize("name", MANAGER)
def test_no_function_of_the_book_calls_a_later_definition(name):
    source = MANAGER[name].source()
    definitions = [node for node in ast.parse(source).body if hasattr(node, "name")]
    for position, node in enumerate(definitions):
        calls = (part.func for part in ast.walk(node) if isinstance(part, ast.Call))
        called = {function.id for function in calls if isinstance(function, ast.Name)}
        assert not called & {later.name for later in definitions[position + 1 :]}, node.name


STATEMENTS = [
    "A = 1",
    "A = A + 1",
    "B = A * 2",
    "A += 10",
    "C = f()",
    "D = len(LOG)",
    "E = random.random()",
    "F = (random.random(), g)",
    "G = LOG[-1]",
    "LOG.append(A)",
    "def f(): return g() + A",
    "def g(): return 1",
    "def g(value=A): return value",
    "def h(): return i\ndef i(caller=h): return 0",
    "@record\ndef j(): return g",
    "class First(Base):\n    def other(self): return Second",
    "class Second(Base): pass",
    "H = len('ab')\ndef len(value): return 7",
    "I = [name for name in globals() if len(name) == 1]",
    "def late(): return 3\nJ = SETTINGS.limit",
    "def hook(cls): return cls.__name__ * 2\nclass Third(Base): pass",
    "K = [*LOG]",
    "if A > 1:\n    def g(): return 5",
]
START = """\
import random
LOG = [0]
A = 0
def g(): return 0
def f(): return 0
def record(function):
    LOG.append(function.__name__)
    return function
def hook(cls): return cls.__name__
class Base:
    def __init_subclass__(cls): LOG.append(hook(cls))
class Settings:
    limit = property(lambda self: late())
SETTINGS = Settings()
"""


def imported(source):
    random.seed(0)
    names = {}
    exec(source, names)
    names["F"] = names.get("F", [None])[0]
    names["I"] = sorted(names.get("I", []))
    del names["SETTINGS"]
    return {name: names[name] for name in names if name.isupper()}, names["f"](), names["g"]()


@pytest.mark.slow
@pytest.mark.parametrize("seed", marked(range(5), usual=[0]))
def test_the_order_does_not_change_what_a_module_does_at_import(book_module, seed):
    rng = random.Random(seed)
    for _ in range(100):
        text = START + "\n".join(rng.choices(STATEMENTS, k=rng.randint(2, 10)))
        assert imported(book_module(text).source()) == imported(text), text


@pytest.mark.slow
@pytest.mark.parametrize("seed", marked(range(5), usual=[0]))
def test_an_edited_module_also_does_the_same_at_import(book_module, seed):
    rng = random.Random(seed)
    for _ in range(100):
        book_module(START + "\n".join(rng.choices(STATEMENTS, k=8)))
        text = START + "\n".join(rng.choices(STATEMENTS, k=rng.randint(2, 10)))
        assert imported(module_of(text).source()) == imported(text), text


def test_an_operator_on_a_readers_object_can_call_the_definitions_above_it(book_module):
    book_module("def double(n): return 2 * n\nLIMIT = 1")
    text = "class Twice:\n    def __neg__(self): return double(3)\nTWICE = Twice()\n"
    names = {}
    exec(module_of(f"{text}def double(n): return 2 * n\nLIMIT = -TWICE").source(), names)
    assert names["LIMIT"] == 6


def test_added_definitions_keep_their_order_when_their_neighbors_move(book_module):
    book = "def caller(): return step()\n", "def step(): pass\n"
    book_module(*book)
    edited = (f"@register\ndef added_{n}(): pass\n{text}" for n, text in enumerate(book))
    source = module_of(*edited).source()
    assert source.index("added_0") < source.index("added_1")


HELPER = "def jitter(delay):\n    return delay\n\n\n"


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("BACKOFF_BASE = 10", "BACKOFF_BASE = 3"),
        ("BACKOFF_BASE = 10", "# Shorter, for tests.\nBACKOFF_BASE = 10"),
        ("# the longest delay", "# the longest delay\nJITTER = BACKOFF_BASE / 10"),
        ("job_backoff(failures: int)", "job_backoff(failures: int, cap: int = BACKOFF_CAP)"),
        ("return min(delay, BACKOFF_CAP)", "return delay"),
        ("return min(delay, BACKOFF_CAP)", "return min(delay, BACKOFF_CAP, retry_at([]))"),
        ("finished_at(pod) + job_backoff(failures)", "finished_at(pod)"),
        ("def job_backoff", f"{HELPER}def job_backoff"),
        ("def job_backoff", "@functools.cache\ndef job_backoff"),
    ],
)
def test_a_small_edit_changes_only_its_own_lines(monkeypatch, old, new):
    recorded_book.make_current(monkeypatch)
    book = [cell for cell in recorded_book.BOOK if cell.module == "job"]
    cells = [replace(cell, source=cell.source.replace(old, new)) for cell in book]
    before, after = (assemble(each)["job"].source() for each in (book, cells))
    assert after == before.replace(old, new) != before


@pytest.mark.slow
@pytest.mark.parametrize("name", MANAGER)
def test_a_helper_above_any_definition_moves_nothing_else(name):
    book = [cell for cell in read_cells() if cell.module == name]
    before = assemble(book)[name].source()
    for statement in MANAGER[name].body:
        if hasattr(statement.node, "name"):
            edited = statement.cell.source.replace(statement.text, HELPER + statement.text)
            cells = [replace(c, source=edited) if c == statement.cell else c for c in book]
            assert assemble(cells)[name].source().replace(HELPER, "", 1) == before


@pytest.mark.parametrize(
    "added", ["type Pods = list[Obj]\n\n\n", "def first[T: Controller[int]](items): pass\n\n\n"]
)
def test_a_type_above_any_definition_moves_nothing_else(added):
    book = [cell for cell in read_cells() if cell.module == "job"]
    before = assemble(book)["job"].source()
    for statement in MANAGER["job"].body:
        if hasattr(statement.node, "name"):
            edited = statement.cell.source.replace(statement.text, added + statement.text)
            cells = [replace(c, source=edited) if c == statement.cell else c for c in book]
            after = assemble(cells)["job"].source().replace(added.strip(), "", 1)
            assert after.split() == before.split()


def pods_with(*sources):
    added = [Cell(6, f"mine-{n}", f"#| export mini.pods\n{text}") for n, text in enumerate(sources)]
    return assemble([*(cell for cell in read_cells() if cell.module == "pods"), *added])["pods"]


@pytest.mark.parametrize(
    "code",
    [
        "ALL = []\n\n\ndef helper():\n    return 1\n\n\nLABELS = [each() for each in ALL]",
        "class One(dict):\n    def f(self):\n        return Two\n\n\nclass Two(dict): ...",
        'def main():\n    return LIMIT\n\n\nLIMIT = 1\n"""Its meaning."""\nOTHER = 2',
        "# fmt: off\ndef main(): return LIMIT\n\n\nLIMIT = 1\n# fmt: on",
    ],
)
def test_a_readers_statements_keep_their_place(code):
    assert pods_with(code).source() == f"{pods_with().source()}\n\n{code}\n"


def test_a_docstring_stays_below_a_constant_that_replaces_another():
    source = pods_with("LIMIT = 1\nOTHER = 2", 'LIMIT = 3\n"""Its meaning."""\nTHIRD = 4').source()
    assert 'LIMIT = 3\n"""Its meaning."""\n\nOTHER = 2' in source


def test_a_closing_comment_stays_when_the_function_below_it_is_replaced():
    block = "# fmt: off\nLIMIT  =  1\n# fmt: on"
    assert block in pods_with(f"{block}\n\n\ndef f(): return 1", "def f(): return 2").source()


def test_an_edit_inside_a_function_does_not_rearrange_the_file():
    def edited(text):
        return text.replace("\n    return ", "\n    print()\n    return ")

    cells = [replace(c, source=edited(c.source)) for c in read_cells() if c.module == "job"]
    job = assemble(cell for cell in read_cells() if cell.module == "job")["job"].source()
    assert assemble(cells)["job"].source() == edited(job) != job


def test_the_last_import_of_a_name_is_the_one_that_counts():
    text = "from posixpath import sep\nfrom ntpath import sep\nfrom math import *"
    names = {}
    exec(module_of(text, "from math import pi as half_turn").source(), names)
    assert names["sep"] == "\\" and names["half_turn"] == names["pi"]


def test_a_lazy_import_stays_lazy():
    module = module_of("from .lazily import later\nfrom .lazily import now\nimport lazily")
    for statement in module.all_imports[0], module.all_imports[2]:
        statement.node.is_lazy = 1  # only Python 3.15 parses the keyword
    assert module.source().split("\n") == [
        "lazy import lazily",
        "",
        "from .lazily import now",
        "lazy from .lazily import later",
        "",
    ]
