"""The steps of a lab's controls on the static site."""

import math
import random

import pytest

from kcm_book.kernel import in_lab


def test_coarser_steps_keep_the_ends_and_the_required_values_within_the_limit():
    generator = random.Random(0)
    for _ in range(200):
        steps = {name: range(generator.randint(2, 40)) for name in "ab"[: generator.randint(1, 2)]}
        required = {name: [generator.choice(values)] for name, values in steps.items()}
        chosen = in_lab.coarser(steps, required)
        for name, values in steps.items():
            assert {values[0], values[-1], *required[name]} <= set(chosen[name]) <= set(values)
            assert chosen[name] == sorted(chosen[name])
        count, full = (math.prod(map(len, each.values())) for each in (chosen, steps))
        assert count == full if full <= in_lab.MAX_FIGURES else 12 < count <= in_lab.MAX_FIGURES


@pytest.mark.slow
def test_a_required_step_must_be_one_of_the_control():
    import ipywidgets

    @ipywidgets.interact(n=(0, 10, 5))
    def plot(n):
        pass

    with pytest.raises(ValueError, match="'n' does not have all of"):
        in_lab.precomputed(plot, {"n": [3]})
    with pytest.raises(ValueError, match="plot must show one figure"):
        in_lab.precomputed(plot, {"n": [5]})
