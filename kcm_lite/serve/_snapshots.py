"""Expire the snapshots that paginated lists read, as the compaction of etcd does."""

from __future__ import annotations

import asyncio
from collections import deque

from kcm_lite.api.request import Request
from kcm_lite.apiserver._requests.paging import check_snapshot
from kcm_lite.apiserver.store import Store

PERIOD = 60.0
"""Real seconds between compactions. In simulated time, a list could expire between two pages."""

PERIODS_KEPT = 5
"""A snapshot lasts five to six minutes. Upstream's lasts five to ten."""


class Snapshots:
    """Tracks the oldest ``resourceVersion`` at which clients can still list."""

    def __init__(self, store: Store) -> None:
        self._store = store
        self._revisions = deque([0], maxlen=PERIODS_KEPT + 1)

    async def run(self) -> None:
        """Compact periodically until the task is cancelled."""
        while True:
            await asyncio.sleep(PERIOD)
            # Upstream records each compaction in etcd, so snapshots expire in an idle cluster too.
            self._store.revision += 1
            self._revisions.append(self._store.revision)

    def check(self, request: Request) -> None:
        """Check that the snapshot of a list still exists.

        Raises:
            Expired: The snapshot was compacted.
        """
        if request.verb == "list":
            check_snapshot(self._store, request, self._revisions[0])
