"""Merge texts, and carry edits from one small edition to another."""

import random
from dataclasses import replace

import pytest

from kcm_lite.workbook.carry import Obstacle, carry, edits_since
from kcm_lite.workbook.cells import CHAPTERS
from kcm_lite.workbook.editions import Edition
from kcm_lite.workbook.merge import merge
from tests.support.small_chapters import (
    exported,
)


@pytest.mark.parametrize(
    ("edited", "current", "merged"),
    [
        ("A b c", "a b C", "A b C"),
        ("A b c", "a B c", "A B c"),
        ("a B c", "a B c", "a B c"),
        ("a b mine c", "a b book c", "a b mine book c"),
        ("a c", "a b c d", "a c d"),
        ("a X c", "a Y c", None),
        ("a b mine c", "a", None),
        ("a b c (", "A b c", None),
    ],
)
def test_merging(edited, current, merged):
    texts = [text and text.replace(" ", "\n") for text in ("a b c", edited, current, merged)]
    assert merge(*texts[:3]) == texts[3]


@pytest.mark.parametrize("seed", range(5))
def test_a_merge_has_every_line_that_either_side_added_and_none_that_it_removed(seed):
    def edit(side):
        choices = [[[line]] * 8 + [[], [f"{side}{line}"], [line, f"{side}{line}"]] for line in base]
        return [line for options in choices for line in rng.choice(options)]

    rng, base, merges = random.Random(seed), [f"x{n}" for n in range(10)], 0
    for _ in range(200):
        mine, book = edit("mine"), edit("book")
        if (merged := merge(*map("\n".join, (base, mine, book)))) is not None:
            merges += 1
            expected = {*mine, *book} - (set(base) - ({*mine} & {*book}))
            assert sorted(merged.split()) == sorted(expected)
    assert 50 < merges < 200


OLD = [exported(name, f"{name.upper()} = 1") for name in "ab"]
OLD += [exported("c", "C = 1", "job"), exported("d", "D = 1", chapter=2)]
NEW = [OLD[0], OLD[3], replace(OLD[2], chapter=2), exported("e", "A = 2", chapter=2)]


def carried(cells, start=NEW):
    """Carry a version of `OLD` to `NEW`, which drops b, moves c and replaces A."""
    edits = list(edits_since(Edition("old", OLD), cells, CHAPTERS))
    return " ".join(f"{c.id}{c.chapter}" for c in carry(edits, start, Edition("new", NEW))[0])


@pytest.mark.parametrize(
    ("cells", "result"),
    [
        (OLD, "a1 d2 c2 e2"),
        (OLD[:3], "a1 c2 e2"),
        ([*OLD[:3], exported("x", "X = 1"), OLD[3]], "a1 x1 d2 c2 e2"),
        ([*OLD[:3], exported("x", "X = C", "job"), OLD[3]], "a1 d2 c2 x2 e2"),
        ([*OLD[:3], replace(OLD[3], chapter=1)], "a1 d1 c2 e2"),
    ],
)
def test_a_cell_that_the_reader_has_added_moved_or_removed_stays_so(cells, result):
    assert carried(cells) == result


@pytest.mark.parametrize(
    ("edited", "start", "message"),
    [
        (exported("b", "B = 5"), NEW, "cell b>, which is missing"),
        (exported("a", "A = 5"), NEW, "A in <chapter 1, cell a>, but <chapter 2, cell e> replaces"),
        (exported("a", "A = 5"), [exported("a", "A = 6"), *NEW[1:]], "differently in two editions"),
    ],
)
def test_an_edit_that_would_be_lost_is_an_obstacle(edited, start, message):
    with pytest.raises(Obstacle, match=message):
        carried([edited if cell.id == edited.id else cell for cell in OLD], start)


def function(name, body="pass"):
    return f"def {name}():\n    {body}\n\n\n"


CALLS = [
    exported("steps", function("helper") + function("step", "helper()") + function("moving")),
    exported("sync", "from .pods import step\n" + function("sync", "step()"), "job"),
    exported("own", "# Write here.", chapter=2),
]
OTHER_CALLS = [
    exported("steps", function("stride")),
    exported(
        "sync", "from .pods import stride\n" + function("sync", "step = stride(); step"), "job"
    ),
    exported("moved", function("moving")),
    CALLS[2],
]
"""This edition has replaced ``step`` and its helper, and has moved a function to another cell."""


def with_other_calls(cell_id, old, new):
    cells = [replace(c, source=c.source.replace(old, new)) if c.id == cell_id else c for c in CALLS]
    (edit,) = edits_since(Edition("old", CALLS), cells, CHAPTERS)
    return carry([edit], OTHER_CALLS, Edition("new", OTHER_CALLS))[0]


@pytest.mark.parametrize(
    ("edit", "message"),
    [
        (("own", "here.", "\n" + function("step")), "step in <chapter 2, cell own>, .* not use"),
        (("own", "here.", "\n" + function("helper", "1")), "helper in .* not use"),
        (("steps", "helper()\n", "helper(); 1\n"), "step in <chapter 1, cell steps>, .* not use"),
        (("steps", "helper():\n    pass", "helper():\n    1"), "helper in .* not use"),
        # The line would merge into the function that now ends the cell.
        (("steps", "moving():\n    pass", "moving():\n    pass\n    1"), "moving in .*cell moved>"),
    ],
)
def test_an_edit_that_would_no_longer_take_effect_is_an_obstacle(edit, message):
    with pytest.raises(Obstacle, match=message):
        with_other_calls(*edit)


@pytest.mark.parametrize(
    "code",
    [
        function("for_my_script", "mine()") + function("mine"),
        function("mine") + function("moving", "mine()"),
        function("ping", "pong()") + function("pong", "ping()"),
    ],
)
def test_code_that_is_as_useful_as_before_merges(code):
    assert code.strip() in with_other_calls("own", "here.", f"\n{code}")[-1].source


def test_a_name_that_is_new_on_both_sides_is_an_obstacle():
    with pytest.raises(Obstacle, match=r"added stride in <chapter 2, cell own>, but .*cell steps>"):
        with_other_calls("own", "here.", "\n" + function("stride", "1"))
    assert with_other_calls("own", "here.", "\n" + function("stride")), "both have the same code"
