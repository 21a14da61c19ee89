"""A module's file reads from top to bottom, and does the same as its cells when it is imported."""

import ast
import random

import pytest

from kcm_lite._workbook.cells import SHIPPED_CHAPTERS, Cell, read_cells
from kcm_lite._workbook.modules import assemble

MANAGER = assemble(cell for cell in read_cells() if cell.chapter <= SHIPPED_CHAPTERS)


def module_of(*sources):
    cells = [Cell(1, f"cell-{n}", f"#| export mini.m\n{text}") for n, text in enumerate(sources)]
    return assemble(cells)["m"]


def test_constants_come_first_and_steps_precede_their_caller_in_the_order_of_its_calls():
    module = module_of(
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


@pytest.mark.parametrize("seed", range(5))
def test_the_order_does_not_change_what_a_module_does_at_import(seed):
    rng = random.Random(seed)
    for _ in range(100):
        text = START + "\n".join(rng.choices(STATEMENTS, k=rng.randint(2, 10)))
        assert imported(module_of(text).source()) == imported(text), text
