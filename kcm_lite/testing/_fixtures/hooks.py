"""The pytest hooks that extend the isolation of a served cluster to a test's other fixtures.

The fixture cannot do this alone: pytest sets up wider-scoped fixtures, autouse fixtures and earlier
arguments before it, and tears them down after it.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Generator
from contextlib import ExitStack, nullcontext
from functools import partial
from typing import TYPE_CHECKING, Any, TypeVar

import pytest

from kcm_lite.testing._fixtures.faults import FaultHooks

if TYPE_CHECKING:  # imported on first use, so that other projects do not pay for them
    from kcm_lite.testing._fixtures.marked import MarkedTest
    from kcm_lite.testing._fixtures.tests import IsolatedTest, ServedTest, SharedTest
    from kcm_lite.testing._server.cluster import Served

_Test = TypeVar("_Test", bound="IsolatedTest | MarkedTest")

_BOTH = "a test cannot use kcm_served together with kcm_shared or kcm_namespace; choose one cluster"


class ServedHooks:
    """Tracks the current test and the active fixtures of one pytest run."""

    def __init__(self) -> None:
        self.faults = FaultHooks()
        self._item: pytest.Item
        self._pending: Callable[[pytest.FixtureRequest], object] | None = None
        self._test: IsolatedTest | MarkedTest | None = None
        self._shared: Served | Exception | None = None
        self._shared_server = ExitStack()
        # For each active FixtureDef, what to exit after its teardown.
        self._fixtures: dict[Any, ExitStack] = {}
        self._isolated_fixtures: set[Any] = set()
        self._kubeconfigs: dict[Any, str] = {}  # what each active FixtureDef has set KUBECONFIG to

    def pytest_addoption(self, parser: pytest.Parser) -> None:
        """Register the ini setting."""
        text = "arguments of kcm-lite serve for the kcm_shared fixture, e.g. crds/ --speed=10"
        parser.addini("kcm_shared", text, type="args")

    def begin(self, item: pytest.Item, request: pytest.FixtureRequest) -> ServedTest:
        """Start the cluster of the current test, unless it has been started already."""
        from kcm_lite.testing._fixtures.tests import ServedTest

        test = self._served_test() or self._track(ServedTest(item), item, request)
        if not isinstance(test, ServedTest):
            raise RuntimeError(_BOTH)
        return test

    def begin_shared(self, request: pytest.FixtureRequest) -> SharedTest:
        """Point the current test to the shared cluster, which is started if necessary."""
        from kcm_lite.testing._fixtures.tests import SharedTest
        from kcm_lite.testing._server.cluster import serving

        test = self._served_test()
        if test is None:
            if self._shared is None:
                config = request.config
                try:
                    server = serving(config.getini("kcm_shared"), {}, cwd=config.rootpath)
                    self._shared = self._shared_server.enter_context(server)
                except Exception as error:  # reported by each test
                    self._shared = error
                config.add_cleanup(self.stop_shared)  # if kcm_shared is never set up
            test = self._track(SharedTest(self._item, self._shared), self._item, request)
        if not isinstance(test, SharedTest):
            raise RuntimeError(_BOTH)
        return test

    def stop_shared(self) -> None:
        """Stop the shared cluster, if it is running."""
        self._shared = None
        self._shared_server.close()

    def _begin_marked(self, request: pytest.FixtureRequest) -> None:
        from kcm_lite.testing._fixtures.marked import MarkedTest

        used = self._item.fixturenames  # type: ignore[attr-defined]
        chosen = [path for fixture, path in self._kubeconfigs.items() if fixture.argname in used]
        self._track(MarkedTest(chosen[-1] if chosen else None), self._item, request)

    def _served_test(self) -> IsolatedTest | None:
        """Return the current test if it has a served cluster, and otherwise make way for one."""
        from kcm_lite.testing._fixtures.marked import MarkedTest

        if not isinstance(self._test, MarkedTest):
            return self._test
        self._test.close()
        return None

    def _track(self, test: _Test, item: pytest.Item, request: pytest.FixtureRequest) -> _Test:
        if self._test is None:  # a test that gets its cluster late has this finalizer already
            item.addfinalizer(partial(self._end, request))  # the first added runs last
        self._pending, self._test = None, test
        return test

    def _end(self, request: pytest.FixtureRequest) -> None:
        test = self._test
        assert test is not None
        try:
            test.close()
        finally:
            self._test, used = None, request.fixturenames
            for fixture, teardown in self._fixtures.items():
                if fixture.argname not in used or fixture in self._isolated_fixtures:
                    continue
                if isolation := test.teardown_of(fixture):
                    self._isolated_fixtures.add(fixture)
                    fixture.addfinalizer(partial(teardown.enter_context, isolation))

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self, item: pytest.Item) -> None:
        """Record whether the test needs a cluster.

        The cluster is not started yet, because the test may still be skipped.
        """
        self._item, self._pending = item, None
        if _uses_our_fixture(item, "kcm_shared"):
            self._pending = self.begin_shared
        elif _uses_our_fixture(item, "kcm_served"):
            self._pending = partial(self.begin, item)
        elif _is_marked_as_served(item):
            self._pending = self._begin_marked

    @pytest.hookimpl(hookwrapper=True)
    def pytest_fixture_setup(
        self, fixturedef: Any, request: pytest.FixtureRequest
    ) -> Generator[None, object, None]:
        """Start the cluster before the test's first fixture."""
        if self._pending is not None:
            self._pending(request)
        self._fixtures[fixturedef] = ExitStack()
        before = os.environ.get("KUBECONFIG")
        with self._test.setting_up(fixturedef, request) if self._test else nullcontext():
            yield
        if (after := os.environ.get("KUBECONFIG")) and after != before:
            self._kubeconfigs[fixturedef] = after

    def pytest_fixture_post_finalizer(self, fixturedef: Any) -> None:
        """End the isolation of a fixture's teardown."""
        self._isolated_fixtures.discard(fixturedef)
        self._kubeconfigs.pop(fixturedef, None)
        if teardown := self._fixtures.pop(fixturedef, None):
            teardown.close()
        if self._test is not None:
            self._test.torn_down(fixturedef)

    @pytest.hookimpl(hookwrapper=True, specname="pytest_runtest_call")
    def pytest_runtest_call_begin(self, item: pytest.Item) -> Generator[None, object, None]:
        """Isolate a test whose fixtures were all cached, as ``kcm_shared`` may be."""
        if self._pending is not None:
            self._pending(item._request)  # type: ignore[attr-defined]
        yield

    @pytest.hookimpl(trylast=True)
    def pytest_runtest_call(self) -> None:
        """Fail a test if its server died, even if the test itself passed."""
        if self._test is not None:
            self._test.raise_if_died()


def _is_marked_as_served(item: pytest.Item) -> bool:
    """Return whether a test's markers keep it off the user's cluster, whatever its fixtures are."""
    is_marked = hasattr(item, "fixturenames") and item.get_closest_marker("kcm_served") is not None
    return is_marked and item.get_closest_marker("kcm_real_cluster") is None


def _uses_our_fixture(item: pytest.Item, name: str) -> bool:
    """Return whether a test requests our fixture, rather than a project's own of that name."""
    if name not in getattr(item, "fixturenames", ()):
        return False
    # pytest has no public way to list the definitions that override each other.
    definitions = item._fixtureinfo.name2fixturedefs  # type: ignore[attr-defined]
    for definition in reversed(definitions.get(name, ())):
        if name not in definition.argnames:
            return bool(definition.func.__module__ == "kcm_lite.testing.plugin")
    return False
