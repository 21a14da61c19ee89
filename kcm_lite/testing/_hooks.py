"""The pytest hooks that extend the isolation of ``kcm_served`` to a test's other fixtures.

The fixture cannot do this alone: pytest sets up wider-scoped fixtures, autouse fixtures and earlier
arguments before it, and tears them down after it.
"""

from __future__ import annotations

from collections.abc import Generator
from contextlib import ExitStack, nullcontext
from functools import partial
from typing import TYPE_CHECKING, Any

import pytest

if TYPE_CHECKING:  # imported on first use, so that other projects do not pay for it
    from kcm_lite.testing._servedtest import ServedTest

_FIXTURE = "kcm_served"


class ServedHooks:
    """Tracks the current test and the active fixtures of one pytest run."""

    def __init__(self) -> None:
        self._pending: pytest.Item | None = None
        self._test: ServedTest | None = None
        # For each active FixtureDef, what to exit after its teardown.
        self._fixtures: dict[Any, ExitStack] = {}
        self._isolated_fixtures: set[Any] = set()

    def begin(self, item: pytest.Item, request: pytest.FixtureRequest) -> ServedTest:
        """Start the cluster of the current test, unless it has been started already."""
        from kcm_lite.testing._servedtest import ServedTest

        if self._test is None:
            self._pending, self._test = None, ServedTest(item)
            item.addfinalizer(partial(self._end, self._test, request))  # the first added runs last
        return self._test

    def _end(self, test: ServedTest, request: pytest.FixtureRequest) -> None:
        from kcm_lite.testing._isolation import isolated_teardown

        try:
            test.close()
        finally:
            self._test, used = None, request.fixturenames
            for fixture, teardown in self._fixtures.items():
                if fixture.argname in used and fixture not in self._isolated_fixtures:
                    self._isolated_fixtures.add(fixture)
                    fixture.addfinalizer(partial(teardown.enter_context, isolated_teardown()))

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self, item: pytest.Item) -> None:
        """Record whether the test needs a cluster.

        The cluster is not started yet, because the test may still be skipped.
        """
        self._pending = item if _uses_our_fixture(item) else None

    @pytest.hookimpl(hookwrapper=True)
    def pytest_fixture_setup(
        self, fixturedef: Any, request: pytest.FixtureRequest
    ) -> Generator[None, object, None]:
        """Start the cluster before the test's first fixture."""
        if self._pending is not None:
            self.begin(self._pending, request)
        self._fixtures[fixturedef] = ExitStack()
        with self._test.setting_up(fixturedef, request) if self._test else nullcontext():
            yield

    def pytest_fixture_post_finalizer(self, fixturedef: Any) -> None:
        """End the isolation of a fixture's teardown."""
        self._isolated_fixtures.discard(fixturedef)
        if teardown := self._fixtures.pop(fixturedef, None):
            teardown.close()
        if self._test is not None:
            self._test.torn_down(fixturedef)

    @pytest.hookimpl(trylast=True)
    def pytest_runtest_call(self) -> None:
        """Fail a test if its server died, even if the test itself passed."""
        if self._test is not None:
            self._test.raise_if_died()


def _uses_our_fixture(item: pytest.Item) -> bool:
    """Return whether a test requests our fixture, rather than a project's own of that name."""
    if _FIXTURE not in getattr(item, "fixturenames", ()):
        return False
    # pytest has no public way to list the definitions that override each other.
    definitions = item._fixtureinfo.name2fixturedefs  # type: ignore[attr-defined]
    for definition in reversed(definitions.get(_FIXTURE, ())):
        if _FIXTURE not in definition.argnames:
            return bool(definition.func.__module__ == "kcm_lite.testing.plugin")
    return False
