"""Which of a sandbox's programs start again after a crash."""

import asyncio
from functools import partial
from random import Random

import numpy as np
import pytest

from kcm_lite.mini.manager import run
from kcm_lite.mini.options import new_config
from kcm_lite.sim.faults.injection import restart

CRASH = {"fault": "crashManager"}


@pytest.fixture
def started():
    return []


@pytest.fixture
def main(started):
    async def main(connection, name):
        started.append(name)
        await asyncio.Event().wait()

    return main


def restarted(sandbox, started, fault=CRASH):
    sandbox.run_for(1)
    started.clear()
    sandbox.inject(fault)
    sandbox.run_for(60)
    return started


@pytest.mark.parametrize("fault", [CRASH, {"fault": "loseLease"}])
def test_each_distinct_program_starts_again_once(sandbox, main, started, fault):
    sandbox.start(main, "manager").start(main, "operator").start(main, "manager")
    for _ in range(2):
        assert restarted(sandbox, started, fault) == ["manager", "operator"]


def test_replicas_can_have_separate_but_equal_arguments(sandbox, main):
    for _ in range(2):
        sandbox.start(run, new_config()).start(partial(main, name="operator"))
    restarted(sandbox, [])
    assert len(sandbox.manager.processes) == 2


def test_arguments_need_not_be_comparable(sandbox, main, started):
    sandbox.start(main, np.zeros(2)).start(main, np.zeros(2))
    assert len(restarted(sandbox, started)) == 2


def test_a_program_that_was_replaced_or_killed_does_not_return(sandbox, main, started):
    sandbox.start(main, "old").manager.kill()
    sandbox.start(main, "new").start(main, "other")
    sandbox.manager.kill(sandbox.manager.processes[1:])
    assert restarted(sandbox, started) == ["new"]


def test_a_comparison_of_arguments_can_raise_any_error(sandbox, main, started):
    class Incomparable:
        def __eq__(self, other):
            raise TypeError

    sandbox.start(main, Incomparable()).start(main, Incomparable())
    assert len(restarted(sandbox, started)) == 2


def test_a_killed_program_does_not_take_over(sandbox, main, started):
    sandbox.start(main, "first").start(main, "second")
    sandbox.manager.kill(sandbox.manager.processes[:1])
    fault = {"fault": "loseLease", "overlap": 5, "takenOverAfter": 1}
    assert restarted(sandbox, started, fault) == ["second"]


@pytest.mark.parametrize("fault", [CRASH, {"fault": "loseLease"}])
def test_a_program_returns_although_another_has_started_meanwhile(sandbox, main, started, fault):
    sandbox.start(main, "first").clock.call_at(1.5, sandbox.start, main, "second")
    assert restarted(sandbox, started, fault) == ["second", "first"]


def test_a_replica_that_starts_during_an_outage_replaces_the_restart(sandbox, main, started):
    sandbox.start(main, "first").clock.call_at(1.5, sandbox.start, main, "first")
    assert restarted(sandbox, started) == ["first"]


def test_restart_also_starts_a_manager_that_its_fault_has_not_killed(sandbox, main):
    sandbox.start(main, "first").inject({"fault": "clockSkew", "ahead": 1})
    sandbox.run_for(1)
    (fault,) = sandbox.faults.begun
    sandbox.manager.kill()
    sandbox.faults.clear()
    assert not sandbox.manager.alive
    restart(fault)
    assert sandbox.manager.alive


LOSS = {"fault": "loseLease", "takenOverAfter": 2.5}
FAULTS = {"crash": CRASH | {"restartAfter": 2.5}, "loss": LOSS, "overlap": LOSS | {"overlap": 0.2}}


@pytest.mark.parametrize("fault", FAULTS)
def test_kill_cancels_a_restart(sandbox, main, started, fault):
    sandbox.start(main, "v1").run_for(1)
    sandbox.inject(FAULTS[fault])
    sandbox.manager.kill()
    sandbox.start(main, "v2").run_for(60)
    assert started == ["v1", "v2"]


def test_clearing_a_fault_restores_the_program_that_has_lost_its_lease(sandbox, main):
    sandbox.start(main, "first").inject(LOSS)
    sandbox.start(main, "second").faults.clear()
    assert len(sandbox.manager.processes) == 2


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(10))
def test_random_sequences_run_the_programs_that_a_model_predicts(sandbox, seed):
    async def program(connection, name):
        names[connection._process] = name
        await asyncio.Event().wait()

    rng = Random(seed)
    names = {}
    running = set()
    returning = {}  # the programs that faults start, by step
    for step in range(100):
        action = rng.choice(["start", "start", "wait", "kill", "kill one", *FAULTS])
        if action == "start":
            sandbox.start(program, step)
            running.add(step)
        elif action == "kill":
            sandbox.manager.kill()
            running.clear()
            returning.clear()
        elif action == "kill one" and names:
            victim = rng.choice(list(names.values())[-3:])
            sandbox.manager.kill([process for process in names if names[process] == victim])
            for programs in (running, *returning.values()):
                programs.discard(victim)
        elif action in FAULTS:
            sandbox.inject(FAULTS[action])
            returning[step + 2] = set(running)
            if action != "overlap":
                running.clear()
        sandbox.run_for(1)
        running |= returning.pop(step, set())
        assert {names[process] for process in sandbox.manager.processes} == running, step
