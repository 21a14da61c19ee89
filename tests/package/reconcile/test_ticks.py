"""Periodic loops look when upstream's would, and only if there is a reason to."""

import pytest

from kcm_lite.clock import VirtualClock
from kcm_lite.reconcile.ticks import Ticks


def looks(*wakes: tuple[float, float | None], until: float = 100) -> list[float]:
    """Return when a loop with a period of 5 s looks that is woken at some times."""
    clock, out = VirtualClock(), []
    clock.run_for(1)
    ticks = Ticks(clock, 5)

    async def loop() -> None:
        while True:
            await ticks.next()
            out.append(clock.time())

    clock.spawn(loop(), name="loop")
    for at, when in wakes:
        clock.call_at(at, *((ticks.wake,) if when is None else (ticks.wake, when)))
    clock.run_until(until)
    return out


@pytest.mark.parametrize(
    ("wakes", "times"),
    [
        ([], []),
        ([(3, None)], [6]),
        ([(3, None), (4, None), (5.9, None)], [6]),
        ([(6, None)], [6]),
        ([(3, None), (7, None)], [6, 11]),
        ([(3, 30)], [31]),
        ([(3, 30), (4, None)], [6]),  # whoever looks sees when to look next
        ([(3, 2)], [6]),
    ],
)
def test_a_loop_looks_at_its_next_moment_after_something_has_happened(
    wakes: list[tuple[float, float | None]], times: list[float]
) -> None:
    assert looks(*wakes) == times


def test_a_reason_that_comes_while_it_looks_counts_for_the_next_moment() -> None:
    clock = VirtualClock()
    ticks, out = Ticks(clock, 5), []

    async def loop() -> None:
        for _ in range(2):
            await ticks.next()
            out.append(clock.time())
            ticks.wake()

    ticks.wake()
    clock.run(loop())
    assert out == [0, 5]


def test_a_quiet_loop_has_nothing_to_do() -> None:
    clock = VirtualClock()
    ticks = Ticks(clock, 5)
    clock.spawn(ticks.next(), name="loop")
    assert clock.settle() == 0
