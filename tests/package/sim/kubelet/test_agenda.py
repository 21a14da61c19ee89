"""What kubelets have to do comes in the order of its time, then of the pods."""

import math
import random

from kcm_lite.sim.kubelet.transitions import Agenda, Due


def due(index: int, number: int) -> Due:
    return (index, number, 0, 0, "start", None)  # type: ignore[return-value]


def test_of_one_time_the_oldest_pod_goes_first() -> None:
    agenda = Agenda()
    for number, (time, index) in enumerate([(2.0, 1), (1.0, 3), (1.0, 2), (2.0, 0), (1.0, 2)]):
        agenda.put(time, due(index, number))
    taken = []
    while agenda.first < math.inf:
        taken.append((agenda.first, *agenda.take()[:2]))
    assert taken == [(1.0, 2, 2), (1.0, 2, 4), (1.0, 3, 1), (2.0, 0, 3), (2.0, 1, 0)]


def test_what_is_planned_meanwhile_finds_its_place() -> None:
    """Whatever is planned while others are done, the next one is always the least of all."""
    for seed in range(50):
        rng, agenda, planned = random.Random(seed), Agenda(), set[tuple[float, Due]]()
        for number in range(200):
            if planned and rng.random() < 0.4:
                time = agenda.first
                least = min(planned)
                assert (time, agenda.take()) == least
                planned.remove(least)
            else:
                time, new = float(rng.randrange(4)), due(rng.randrange(20), number)
                agenda.put(time, new)
                planned.add((time, new))
