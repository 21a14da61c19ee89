"""A repeated line keeps its place, or is left to the reader.

The rule reads syntax trees. These tests read indentation and compiled code instead. They edit the
recorded book, in which a plain merge is known to misplace lines.
"""

import ast
import random
import re
from collections import Counter
from dataclasses import replace
from functools import cache
from textwrap import indent
from types import CodeType

import pytest

from kcm_lite.workbook.edits import with_drafts
from kcm_lite.workbook.later_versions import repeat
from kcm_lite.workbook.merge import merge
from kcm_lite.workbook.modules import assemble, parse
from tests.support.recorded_book import BOOK
from tests.support.small_chapters import exported
from tests.support.trials import trials

FUNCTION = re.compile(r"(?:async def|def|class) \w+")


def depth(line):
    return len(line) - len(line.lstrip())


def position(lines):
    (index,) = (i for i, line in enumerate(lines) if "MINE" in line)
    return index


def code_lines(text):
    lines = [line.partition("  # ")[0] for line in text.split("\n")]
    return [line for line in lines if line.strip() and not line.lstrip().startswith("#")]


def headers_above(text):
    lines = code_lines(text)
    return headers_of(lines, position(lines))


def headers_of(lines, index):
    """Return the lines that one line is indented under. An else brings its if."""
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


def compiled(text):
    """Return the code objects of a text, outermost first."""
    codes = [compile(text, "<cell>", "exec")]
    for code in codes:
        codes += [each for each in code.co_consts if isinstance(each, CodeType)]
    return codes


def variables_of_marked_function(text):
    """Return the compiler's local variables. A line inside a string has no function."""
    for code in compiled(text):
        if "MINE" in code.co_consts:
            return {*code.co_varnames, *code.co_cellvars, *code.co_freevars}
    return None


def is_misplaced(mine, merged, variable):
    variables = variables_of_marked_function(merged)
    if variables is None or headers_above(merged) != headers_above(mine):
        return True
    above = re.split(r"def (?=\w+\(\s*self)", merged.partition("MINE")[0])[-1]  # in its method
    return bool(variable) and (
        variable not in variables or not re.search(rf"\b{variable}\b", above)
    )


def functions_of(text):
    nodes = ast.walk(ast.parse(text))
    return [node for node in nodes if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)]


def places_in(function, lines):
    """Return the index and the column of each place where a statement can be added."""
    places = set()
    for node in ast.walk(function):
        for body in (getattr(node, name, None) for name in ("body", "orelse", "finalbody")):
            if not isinstance(body, list) or not body:
                continue
            if not lines[body[0].lineno - 1].lstrip().startswith("elif"):
                places.add((body[0].lineno - 1, body[0].col_offset))
                places |= {(each.end_lineno, each.col_offset) for each in body}
    return sorted(places)


def insertions(definition, rng):
    """Yield a definition with a line at each place in turn, and the variable that it prints."""
    lines = definition.text.split("\n")
    for function in functions_of(definition.text):
        for index, column in places_in(function, lines):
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


def replaced_definitions():
    """Yield each definition that the book replaces, with its later versions."""
    for module in assemble(BOOK).values():
        for old in module.replaced.values():
            yield old, module.later_versions(old)


def repeat_in_book(old, mine):
    book = [cell for cell in BOOK if cell.module == old.cell.module]
    edited = replace(old.cell, source=old.cell.source.replace(old.text, mine))
    return repeat(book, [edited if cell == old.cell else cell for cell in book], edited)


@pytest.mark.slow
def test_a_line_at_any_place_of_any_replaced_definition_is_never_misplaced():
    rng = random.Random(1)
    counts = Counter()
    for old, later in replaced_definitions():
        for mine, variable in insertions(old, rng):
            merges = [merge(old.text, mine, version.text) for version in later]
            is_risky = any(text and is_misplaced(mine, text, variable) for text in merges)
            counts["a plain merge misplaces"] += is_risky
            # The usual run tries each place where a plain merge is wrong, and a sample of the rest.
            if rng.random() > trials(0.04, full=1) and not is_risky:
                continue
            result = repeat_in_book(old, mine)
            for cell, source in result.texts.items():
                (text,) = (s.text for s in parse(replace(cell, source=source)) if "MINE" in s.text)
                assert not is_misplaced(mine, text, variable), f"{mine}\n\n{text}"
            by_hand = [each.version.cell for each in result.by_hand]
            assert {*result.texts, *by_hand} == {version.cell for version in later}
            counts["by hand" if later[-1].cell in by_hand else "arrives"] += 1
    print(dict(counts))
    assert counts["a plain merge misplaces"] > 6
    assert counts["arrives"] > trials(0, full=2 * counts["by hand"])


EXITS = ["return", "raise MINE", "continue", "break", "if MINE:\n    return", "if MINE: return"]
BLOCKS = [
    "if MINE:\n    MINE()",
    "for _ in MINE:\n    MINE()",
    "while MINE:\n    MINE()",
    "try:\n    MINE()\nexcept MINE:\n    MINE()",
]
CONDITION = re.compile(r"^( *(?:if|elif|while) )(.*):$", re.MULTILINE)
REWORDED = re.compile(r"MINE and \((.*)\):$", re.MULTILINE)


def reworded(text, rng, share):
    """Change a share of the conditions."""

    def reword(match):
        return f"{match[1]}MINE and ({match[2]}):" if rng.random() < share else match[0]

    return CONDITION.sub(reword, text)


def with_statements(text, additions):
    lines = text.split("\n")
    for (index, column), statement in sorted(additions, reverse=True):
        lines.insert(index, indent(statement, " " * column))
    return "\n".join(lines)


def changes_of_flow(text, rng):
    """Yield a definition with exits, blocks and changed conditions, alone and together."""
    lines = text.split("\n")
    places = [place for each in functions_of(text) for place in places_in(each, lines)]
    yield from (reworded(text, rng, share) for share in (0.5, 1))
    for place in places:
        # Later versions mostly add lines at the end, so the usual run samples the other places.
        if place[0] < len(lines) and rng.random() > trials(0.02, full=1):
            continue
        for statement in rng.choice(EXITS), rng.choice(BLOCKS):
            addition = place, statement
            other = rng.choice(places), rng.choice(EXITS + BLOCKS)
            yield with_statements(text, [addition])
            yield with_statements(reworded(text, rng, 1), [addition])
            yield with_statements(reworded(text, rng, 0.5), [addition, other])


@cache
def reachable_lines(text):
    """Count the lines for which the compiler emits code."""
    lines = REWORDED.sub(r"\1:", text).split("\n")
    numbers = {number for code in compiled(text) for _, _, number in code.co_lines() if number}
    return Counter(lines[number - 1].strip() for number in numbers)


@cache
def branches(text):
    """Count the lines, each with the book's wording of the headers that it is under."""
    lines = code_lines(REWORDED.sub(r"\1:", text))
    return Counter((line, *headers_of(lines, index)) for index, line in enumerate(lines))


def damage(old, mine, version, merged):
    """Return what a merge has done to the book's lines, beyond what the reader did to them."""
    if (reachable_lines(version) - reachable_lines(merged)) - (
        reachable_lines(old) - reachable_lines(mine)
    ):
        return "dead code"
    if (branches(version) - branches(merged)) - (branches(old) - branches(mine)):
        return "another branch"
    return None


def is_valid(text):
    try:
        return bool(compiled(text))
    except SyntaxError:  # such as a break outside a loop
        return False


@pytest.mark.full
@pytest.mark.slow
def test_exits_blocks_and_conditions_leave_the_books_lines_reachable_and_in_their_branches():
    rng = random.Random(1)
    counts = Counter()
    for old, later in replaced_definitions():
        edits = dict.fromkeys(changes_of_flow(old.text, rng))
        for mine in (each for each in edits if each != old.text and is_valid(each)):
            merges = {version: merge(old.text, mine, version.text) for version in later}
            risks = [damage(old.text, mine, v.text, text) for v, text in merges.items() if text]
            counts.update(filter(None, risks))
            if rng.random() > trials(0.05, full=1) and not any(risks):
                continue
            result = repeat_in_book(old, mine)
            for version in later:
                if source := result.texts.get(version.cell):
                    statements = parse(replace(version.cell, source=source))
                    (text,) = (each.text for each in statements if each.name == old.name)
                    assert not damage(old.text, mine, version.text, text), f"{mine}\n\n{text}"
            counts["arrives" if later[-1].cell in result.texts else "by hand"] += 1
    print(dict(counts))
    assert counts["dead code"] and counts["another branch"], "a plain merge does both"
    assert counts["arrives"] > trials(0, full=counts["by hand"] / 2)


@pytest.mark.parametrize(
    ("cell_id", "name", "edit"),
    [
        pytest.param(
            "finalizer",
            "remove_finalizer",
            lambda text: text.replace("    await ", "    return await "),
            id="a return would skip the expectation",
        ),
        pytest.param(
            "finalizer",
            "remove_finalizer",
            lambda text: f"{text}\n    if not pod: return",
            id="a guard at the end would skip only the expectation",
        ),
        pytest.param(
            "job-stops",
            "manage_job",
            lambda text: (
                re.sub(r"len\(active\) ([<>]) desired", r"len(active) - desired \1 0", text)
                + "\n    for pod in active:\n        print(pod)"
            ),
            id="a loop would take the else",
        ),
    ],
)
def test_an_edit_that_would_disturb_the_books_new_lines_is_left_to_the_reader(cell_id, name, edit):
    ((old, later),) = (
        (old, later)
        for old, later in replaced_definitions()
        if (old.cell.id, old.name) == (cell_id, name)
    )
    assert merge(old.text, edit(old.text), later[-1].text), "the lines themselves do not conflict"
    result = repeat_in_book(old, edit(old.text))
    assert not result.texts and [each.version for each in result.by_hand] == list(later)


GUARD = 'if key.startswith("kube-system/"):'


@pytest.mark.parametrize(
    ("cell_id", "name", "old_text", "new_text"),
    [
        ("first-job-sync", "sync_job", "    job = con", f"    {GUARD} return\n    job = con"),
        (
            "first-job-sync",
            "sync_job",
            "    job = con",
            f"    # Not ours\n    {GUARD}\n        print(key)\n        return\n\n    job = con",
        ),
        ("first-job-sync", "manage_job", "    active = ", "    if not pods: return\n    active = "),
        (
            "first-job-sync",
            "sync_job",
            "    job = con",
            f"# Mine\n    {GUARD} return\n    job = con",
        ),
        (
            "job-has-ended",
            "sync_job",
            "job=None)\n        return\n",
            f"job=None)\n        return\n    {GUARD}\n        return\n",
        ),
        ("job-stops", "manage_job", "[:surplus])", "[:surplus])\n        print(surplus)"),
    ],
    ids=[
        "a guard",
        "a longer guard",
        "a guard above a new exit",
        "a comment in the first column",
        "below the book's guard",
        "a line above a new else",
    ],
)
def test_an_edit_that_leaves_the_books_new_lines_alone_is_repeated(
    cell_id, name, old_text, new_text
):
    ((old, later),) = (
        (old, later)
        for old, later in replaced_definitions()
        if (old.cell.id, old.name) == (cell_id, name)
    )
    result = repeat_in_book(old, old.text.replace(old_text, new_text))
    assert old_text in old.text and not result.by_hand
    for version in later:
        assert result.texts[version.cell] == version.cell.source.replace(old_text, new_text)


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
        pytest.param(
            "if a:;   go()",
            "if a > 1:;   go(); for b in a:;   print()",
            "if a:;   go(); # Otherwise; else:;   stop()",
            id="takes an else that follows a comment",
        ),
        pytest.param(
            "one(); if a:;   go();   return",
            "one(); if a:;   go(); return",
            "one(); if a:;   go();   return; two()",
            id="an exit that has left its branch",
        ),
        pytest.param(
            "for b in a:;   go();   continue",
            "for b in a:;   go();   return",
            "for b in a:;   go();   continue; two()",
            id="another kind of exit",
        ),
        pytest.param(
            "for b in a:;   go(); end()",
            "for b in a:;   go();   if b:;     continue; end()",
            "for b in a:;   go();   two(); end()",
            id="a guard that ends its block",
        ),
        pytest.param(
            "one(); if a:;   return",
            "one(); if a:;   return; if b:;   return",
            "one(); if a:;   return; two()",
            id="a guard that ends its block below another",
        ),
        pytest.param(
            "one(); two()",
            "if a:;   return; else:;   print(); one(); two()",
            "one(); two(); three()",
            id="an exit in a statement with two branches",
        ),
    ],
)
def test_a_merge_that_misplaces_a_line_is_left_to_the_reader(first, edited, later):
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
        pytest.param(
            "one(); two()",
            "one(); return two()",
            "zero(); one(); two()",
            id="an exit below the new lines",
        ),
        pytest.param(
            "if a:;   return 1; one(); two()",
            "if a:;   return 2; one(); two()",
            "if a:;   return 1; one(); two(); three()",
            id="an exit with another value",
        ),
        pytest.param(
            "for b in a:;   go(); end()",
            "for b in a:;   if b:;     continue;   go(); end()",
            "for b in a:;   go();   two(); end()",
            id="a guard above a line of its block",
        ),
        pytest.param(
            "if a:;   go()",
            "if a:;   go();   if b:;     print()",
            "if a:;   go(); else:;   stop()",
            id="a block inside the branch above a new else",
        ),
    ],
)
def test_a_merge_that_keeps_each_place_is_made(first, edited, later):
    first, edited, later = map(function, (first, edited, later))
    book = [exported("a", first), exported("b", later)]
    cells = with_drafts(book, {"a": edited})
    assert repeat(book, cells, cells[0]).texts[book[1]].endswith(merge(first, edited, later))
