"""Keep a test that has the ``kcm_served`` marker, but no served fixture, off the user's cluster.

Such a test may have forgotten the fixture, so it gets a kubeconfig without a cluster. But it may
also have inherited the marker from its module, and have a fixture that starts its own server. So
unlike in a served test, a fixture's ``KUBECONFIG`` counts, and lasts as long as that fixture.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from typing import Any

import pytest

from kcm_lite.testing._isolation.environment import isolated_teardown, without_cluster
from kcm_lite.testing._isolation.network import cluster_variables

_REASON = (
    "This test has the kcm_served marker, but no served cluster. Request the kcm_served fixture, "
    "or add the kcm_real_cluster marker to use your own cluster."
)


class MarkedTest:
    """Isolates a test until `close`.

    Args:
        chosen: The ``KUBECONFIG`` that one of the test's cached fixtures has set, if any.
    """

    def __init__(self, chosen: str | None) -> None:
        self._own = os.environ.get("KUBECONFIG")
        self._lasting: dict[str, str] = {}  # the variables that wider-scoped fixtures have set
        self._without_cluster: set[Any] = set()  # the fixtures that were set up without one
        self._cleanup = ExitStack()
        self._cleanup.callback(os.environ.update, self._lasting)
        self._cleanup.enter_context(without_cluster(_REASON))
        self._no_cluster = os.environ["KUBECONFIG"]
        self._kubeconfig = os.environ["KUBECONFIG"] = chosen or self._no_cluster
        self._is_closed = False

    @contextmanager
    def setting_up(self, fixture: Any, request: pytest.FixtureRequest) -> Iterator[None]:
        """Observe the setup of one of the test's fixtures, given as its ``FixtureDef``."""
        before = cluster_variables()
        is_wide = fixture.scope != "function"
        if is_wide:
            fixture.addfinalizer(self._restore_own_kubeconfig)  # the first added runs last
        yield
        if self._is_closed:  # the fixture has requested a served cluster
            return
        self._kubeconfig = os.environ.get("KUBECONFIG") or self._no_cluster
        os.environ["KUBECONFIG"] = self._kubeconfig
        if is_wide and self._kubeconfig != self._no_cluster:
            self._lasting.update(cluster_variables().items() - before.items())
        elif is_wide:
            self._without_cluster.add(fixture)
            if fixture.cached_result and fixture.cached_result[2]:
                # pytest would repeat its error in later tests, which may have a cluster.
                self._cleanup.callback(fixture.finish, request)

    def _restore_own_kubeconfig(self) -> None:
        """Correct a fixture that has put back our kubeconfig after the test."""
        if self._is_closed and os.environ.get("KUBECONFIG") == self._no_cluster:
            del os.environ["KUBECONFIG"]
            if self._own is not None:
                os.environ["KUBECONFIG"] = self._own

    def torn_down(self, fixture: Any) -> None:
        """Observe the end of a fixture's teardown, which may have restored the user's cluster."""
        if not os.environ.get("KUBECONFIG"):
            os.environ["KUBECONFIG"] = self._no_cluster
        elif fixture.scope != "function":
            os.environ["KUBECONFIG"] = self._kubeconfig

    def teardown_of(self, fixture: Any) -> AbstractContextManager[None] | None:
        """Return the isolation for the teardown of a fixture that stays cached, if it needs one."""
        if fixture not in self._without_cluster:
            return None
        return isolated_teardown(without_cluster(_REASON))

    def raise_if_died(self) -> None:
        """Do nothing, because the test has no server."""

    def close(self) -> None:
        """End the isolation."""
        try:
            self._cleanup.close()
        finally:
            self._is_closed = True
