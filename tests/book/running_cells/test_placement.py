"""A repeated line lands where it means the same, or is left to the reader.

The rule reads syntax trees. These tests read indentation and compiled code instead.
"""

import ast
import random
import re
from collections import Counter
from dataclasses import replace
from textwrap import indent
from types import CodeType

import pytest

from kcm_lite._workbook.cells import read_cells
from kcm_lite._workbook.edits import with_drafts
from kcm_lite._workbook.later_versions import repeat
from kcm_lite._workbook.merge import merge
from kcm_lite._workbook.modules import assemble, parse
from tests.book.running_cells.support import exported
from tests.support.trials import trials

BOOK = read_cells()
FUNCTION = re.compile(r"(?:async def|def|class) \w+")


def depth(line):
    return len(line) - len(line.lstrip())


def position(lines):
    (index,) = (i for i, line in enumerate(lines) if "MINE" in line)
    return index


def headers_above(text):
    """Return the lines that the marked one is indented under. An else brings its if."""
    lines = [line.partition("  # ")[0] for line in text.split("\n")]
    lines = [line for line in lines if line.strip() and not line.lstrip().startswith("#")]
    index = position(lines)
    limit = depth(lines[index])
    headers = []
    for line in reversed(lines[:index]):
        if depth(line) < limit:
            code = line.strip()
            continues = code.startswith(("else", "elif", "except", "finally", ")"))
            limit = depth(line) + continues
            if not code.startswith(")"):
                headers.append(match[0] if (match := FUNCTION.match(code)) else code)
    return headers


def variables_of_marked_function(text):
    """Return the compiler's local variables. A line inside a string has no function."""
    codes = [compile(text, "<cell>", "exec")]
    for code in codes:
        if "MINE" in code.co_consts:
            return {*code.co_varnames, *code.co_cellvars, *code.co_freevars}
        codes += [each for each in code.co_consts if isinstance(each, CodeType)]
    return None


def is_misplaced(mine, merged, variable):
    variables = variables_of_marked_function(merged)
    if variables is None or headers_above(merged) != headers_above(mine):
        return True
    above = re.split(r"def (?=\w+\(\s*self)", merged.partition("MINE")[0])[-1]  # in its method
    return bool(variable) and (
        variable not in variables or not re.search(rf"\b{variable}\b", above)
    )


def insertions(definition, rng):
    """Yield a definition with a line at each place in turn, and the variable that it prints."""
    lines = definition.text.split("\n")
    tree = ast.parse(definition.text)
    functions = [n for n in ast.walk(tree) if isinstance(n, ast.FunctionDef | ast.AsyncFunctionDef)]
    for function in functions:
        places = set()
        for node in ast.walk(function):
            for body in (getattr(node, name, None) for name in ("body", "orelse", "finalbody")):
                if not isinstance(body, list) or not body:
                    continue
                if not lines[body[0].lineno - 1].lstrip().startswith("elif"):
                    places.add((body[0].lineno - 1, body[0].col_offset))
                    places |= {(each.end_lineno, each.col_offset) for each in body}
        for index, column in sorted(places):
            names = [each.arg for each in function.args.args]
            names += [
                each.targets[0].id
                for each in function.body
                if isinstance(each, ast.Assign) and isinstance(each.targets[0], ast.Name)
                if each.end_lineno <= index
            ]
            variable = rng.choice(names) if names else ""
            line = f'{" " * column}print("MINE", {variable})'
            text = "\n".join([*lines[:index], line, *lines[index:]])
            if (
                variables_of_marked_function(text) is not None
            ):  # the compiler drops a line after a return
                yield text, variable


@pytest.mark.slow
def test_a_line_at_any_place_of_any_replaced_definition_is_never_misplaced():
    rng = random.Random(1)
    counts = Counter()
    modules = assemble(BOOK)
    for old in (each for module in modules.values() for each in module.replaced.values()):
        book = [cell for cell in BOOK if cell.module == old.cell.module]
        later = modules[old.cell.module].later_versions(old)
        for mine, variable in insertions(old, rng):
            merges = [merge(old.text, mine, version.text) for version in later]
            is_risky = any(text and is_misplaced(mine, text, variable) for text in merges)
            counts["a plain merge misplaces"] += is_risky
            # The usual run tries each place where a plain merge is wrong, and a sample of the rest.
            if rng.random() > trials(0.04, full=1) and not is_risky:
                continue
            edited = replace(old.cell, source=old.cell.source.replace(old.text, mine))
            result = repeat(book, [edited if cell == old.cell else cell for cell in book], edited)
            for cell, source in result.texts.items():
                (text,) = (s.text for s in parse(replace(cell, source=source)) if "MINE" in s.text)
                assert not is_misplaced(mine, text, variable), f"{mine}\n\n{text}"
            by_hand = [each.version.cell for each in result.by_hand]
            assert {*result.texts, *by_hand} == {version.cell for version in later}
            counts["by hand" if later[-1].cell in by_hand else "arrives"] += 1
    print(dict(counts))
    assert counts["a plain merge misplaces"] > 6
    assert counts["arrives"] > trials(0, full=2 * counts["by hand"])


def function(body):
    return "def f(a):\n" + indent(body.replace("; ", "\n"), "    ")


@pytest.mark.parametrize(
    ("first", "edited", "later"),
    [
        pytest.param(
            "'One.'; go()",
            "'One.'; print(); go()",
            "'Two.'; if a: ;   return; go()",
            id="behind a new exit",
        ),
        pytest.param(
            "if not a:;   return; go(); stop()",
            "if not a:;   return; go(); print(a.x); stop()",
            "go(); stop()",
            id="without its guard",
        ),
        pytest.param(
            "write(); one(); two(); three()",
            "write(); one(); print('written'); two(); three()",
            "one(); two(); three(); write()",
            id="above a line that it followed",
        ),
        pytest.param(
            "if a:;   go()",
            "if a:;   go(); if b:;   print()",
            "if a:;   go(); else:;   stop()",
            id="takes the book's else",
        ),
        pytest.param(
            "one(); two(); three()",
            "one(); two(); n = 0; three()",
            "n = 5; one(); two(); three(); use(n)",
            id="overwrites the book's variable",
        ),
        pytest.param(
            "one(); two()",
            "one(); two(); print(size(a))",
            "size = 5; one(); two()",
            id="a function's name is now a variable",
        ),
        pytest.param(
            "x = 1; one(); two()",
            "x = 1; one(); print(x); two()",
            "if a:;   x = 1; one(); two()",
            id="assigned only in a branch",
        ),
        pytest.param(
            "x = 1; one(); two()",
            "x = 1; one(); print(x); two()",
            "use([x for x in a]); one(); two()",
            id="assigned only in a comprehension",
        ),
        pytest.param(
            "if a:;   log();   go()",
            "if a:;   go()",
            "if a:;   stop(); else:;   log();   go()",
            id="removes a line under another condition",
        ),
        pytest.param(
            "x = [;   1,; ]",
            "x = [;   1,;   2,; ]",
            "x = [;   0,; ] + [;   3,; ]",
            id="in another list",
        ),
        pytest.param(
            "if a:;   go(); end()",
            "if a:;   go();   # Gone; end()",
            "if a:;   go(1); else:;   stop(); end()",
            id="a comment in another branch",
        ),
    ],
)
def test_a_merge_that_changes_a_meaning_is_left_to_the_reader(first, edited, later):
    first, edited, later = map(function, (first, edited, later))
    assert merge(first, edited, later), "the lines themselves do not conflict"
    book = [exported("a", first), exported("b", later)]
    cells = with_drafts(book, {"a": edited})
    result = repeat(book, cells, cells[0])
    assert not result.texts and len(result.by_hand) == 1


@pytest.mark.parametrize(
    ("first", "edited", "later"),
    [
        pytest.param(
            "if a:;   one();   two()",
            "if a > 1:;   one();   two()",
            "if a:;   one();   two();   three()",
            id="a changed condition",
        ),
        pytest.param(
            "one(); x = 1; two()",
            "one(); x = 1; x = min(x, 2); two()",
            "one(); if a:;   return; x = 1; two()",
            id="an exit above the line that it follows",
        ),
        pytest.param(
            "one(); two()",
            "one(); two(); print([x for x in a], lambda x: x)",
            "x = 1; one(); two()",
            id="its own variables",
        ),
    ],
)
def test_a_merge_that_keeps_each_meaning_is_made(first, edited, later):
    first, edited, later = map(function, (first, edited, later))
    book = [exported("a", first), exported("b", later)]
    cells = with_drafts(book, {"a": edited})
    assert repeat(book, cells, cells[0]).texts[book[1]].endswith(merge(first, edited, later))
