"""Answers of a real API server, compared with ours; see `tests.fidelity.apiserver.wire`."""

import asyncio
from pathlib import Path

import pytest

from tests.fidelity.apiserver.wire import read, replay, report

GROUPS = read(Path(__file__).parents[2] / "data/wire/exchanges.json.gz")
EXCHANGES = [
    pytest.param(group, index, id=f"{group}-{index}-{entry['method']}")
    for group, entries in GROUPS.items()
    for index, entry in enumerate(entries)
]


@pytest.fixture(scope="module")
def outcomes():
    """Replay everything once, because each exchange depends on the earlier ones."""
    return asyncio.run(replay(GROUPS))


@pytest.mark.slow
@pytest.mark.parametrize(("group", "index"), EXCHANGES)
def test_requests_are_answered_as_a_real_server_does(outcomes, group, index):
    outcome = outcomes[group][index]
    if outcome.skipped:
        pytest.skip(outcome.skipped)
    assert not outcome.problem, outcome.title


def test_the_report_accounts_for_every_exchange(outcomes):
    passed, _, failed, _ = report(outcomes)[-1].split()
    assert (len(EXCHANGES), int(passed) + int(failed)) == (204, 201)
