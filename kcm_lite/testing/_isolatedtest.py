"""Keep a test on its served cluster, from its first fixture to its last teardown."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager
from pathlib import Path
from typing import Any

import pytest

from kcm_lite.testing._isolation import (
    cluster_variables,
    isolated,
    isolated_teardown,
    set_cluster_variables,
)
from kcm_lite.testing._server import ServerProcess
from kcm_lite.testing.served import Served


class IsolatedTest(ABC):
    """Isolates a test until `close`. A subclass provides the cluster."""

    def __init__(self, item: pytest.Item) -> None:
        self._item = item
        self._running = ExitStack()
        self._bound_fixtures = ExitStack()
        self._client_uses = 0
        self._handed_out = False
        self._result: Served | Exception
        self._start()

    @abstractmethod
    def _start(self) -> None:
        """Set ``_result``, and call `_isolate`."""

    @abstractmethod
    def _denied_requests(self) -> Sequence[str]:
        """Return the requests that RBAC denied during the test, which has ended."""

    def _isolate(self, kubeconfig: Path | None, ca_file: Path | None = None) -> None:
        self._running.enter_context(isolated(kubeconfig, self._count_use, ca_file))
        self._variables = cluster_variables()

    def _count_use(self) -> None:
        self._client_uses += 1

    def _hand_out(self) -> Served:
        self._handed_out = True
        if isinstance(self._result, Exception):
            raise self._result
        return self._result

    def _outlives_test(self, fixture: Any) -> bool:
        """Return whether a wider-scoped fixture can keep using the cluster after this test."""
        return False

    def teardown_of(self, fixture: Any) -> AbstractContextManager[None]:
        """Return the isolation for the teardown of a fixture that stays cached after this test."""
        return isolated_teardown()

    @contextmanager
    def setting_up(self, fixture: Any, request: pytest.FixtureRequest) -> Iterator[None]:
        """Observe the setup of one of the test's fixtures, given as its ``FixtureDef``."""
        uses, variables = self._client_uses, cluster_variables()
        yield
        changed = (uses, variables) != (self._client_uses, cluster_variables())
        if changed and fixture.scope != "function" and not self._outlives_test(fixture):
            # Its client or configuration is only valid in this test, so pytest must not cache it.
            self._bound_fixtures.callback(fixture.finish, request)
        self._reset_environment()

    def torn_down(self, fixture: Any) -> None:
        """Observe the end of a fixture's teardown."""
        if fixture.argname in ("kcm_served", "kcm_namespace"):
            self._handed_out = False
        self._reset_environment()

    def _reset_environment(self) -> None:
        """Undo a fixture's choice of cluster, so that the next fixture does not inherit it."""
        current = cluster_variables()
        # A fixture that runs after ours may deliberately use a modified kubeconfig.
        if not (self._handed_out and current.get("KUBECONFIG")):
            # Emptied instead of removed, so that the fixture's teardown can still delete them.
            set_cluster_variables(dict.fromkeys(current, "") | self._variables)

    def raise_if_died(self) -> None:
        """Raise `RuntimeError` if the server has died."""
        if isinstance(self._result, Served) and isinstance(self._result.process, ServerProcess):
            self._result.process.raise_if_died()

    def _release(self) -> None:
        """End the isolation, and stop using the cluster."""
        self._running.close()

    def close(self) -> None:
        """Tear down the fixtures that are bound to the test, then release the cluster."""
        with ExitStack() as steps:  # in reverse order
            steps.callback(self._show_denied_requests)
            steps.callback(self._release)
            steps.callback(self._bound_fixtures.close)

    def _show_denied_requests(self) -> None:
        """Add them to a failed test's report: an operator often retries a 403 without failing."""
        if denied := self._denied_requests():
            self._item.add_report_section("teardown", "denied requests", "\n".join(denied))
