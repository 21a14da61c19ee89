"""Answers of a real API server, compared with ours; see `tests.wire`."""

from __future__ import annotations

import asyncio
from pathlib import Path

from tests.wire import read, replay, report

RECORDED = Path(__file__).parents[1] / "data/wire/exchanges.json.gz"


def test_requests_are_answered_as_a_real_server_does() -> None:
    groups = read(RECORDED)
    lines = report(asyncio.run(replay(groups)))
    assert sum(map(len, groups.values())) == 204
    assert lines[-1].endswith(" 0 failed"), "\n".join(lines)
