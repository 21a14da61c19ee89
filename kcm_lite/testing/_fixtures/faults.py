"""Fail a test that has passed without one of the faults that it claims to survive."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from inspect import isasyncgenfunction, isgeneratorfunction, unwrap
from typing import Any

import pytest

_Report = Callable[[], Mapping[str, Sequence[str]]]


class _Plan:
    """The faults that must fire in one cluster."""

    def __init__(self, required: list[Mapping[str, Any]], report: _Report) -> None:
        self._required, self._report = required, report

    def check(self) -> None:
        from kcm_lite.sim.faults._runtime.plans import reason_unfired

        report = self._report()
        if lines := [line for each in self._required if (line := reason_unfired(each, report))]:
            advice = "Check its keys, or let the test run for longer."
            heading = f"a fault of kcm_faults never fired, so the test did not cover it. {advice}"
            pytest.fail("\n".join([heading, *lines]), pytrace=False)


class FaultHooks:
    """Checks the faults of the current test's ``kcm_faults`` marker."""

    def __init__(self) -> None:
        self._after_call: list[_Plan] = []
        self._has_passed = False

    @contextmanager
    def requiring(
        self, request: pytest.FixtureRequest, faults: Sequence[Mapping[str, Any]], report: _Report
    ) -> Iterator[None]:
        """Check the faults while a fixture's cluster is in use.

        Args:
            request: That of the cluster's fixture.
            faults: The marker's faults in their order, as the cluster reports them.
            report: Returns the cluster's faults that have not fired.
        """
        pairs = zip(faults, _written(request.node), strict=False)
        required = [fault for fault, written in pairs if _must_fire(fault, written)]
        if not required:
            yield
            return
        plan, is_deferred = _Plan(required, report), _is_used_in_teardown(request)
        if not is_deferred:
            self._after_call.append(plan)
        yield
        if is_deferred and self._has_passed:
            plan.check()

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self) -> None:
        """Forget the previous test."""
        self._after_call, self._has_passed = [], False

    @pytest.hookimpl(trylast=True)
    def pytest_runtest_call(self) -> None:
        """Check the faults. pytest gets here only if the test has raised nothing."""
        for plan in self._after_call:
            plan.check()
        self._has_passed = True


def _written(item: pytest.Item) -> list[Any]:
    """Return the faults as the marker has them, in which a default differs from an absent key."""
    plan = getattr(getattr(item, "callspec", None), "params", {}).get("kcm_faults", ())
    return list(plan) if isinstance(plan, Iterable) and not isinstance(plan, Mapping) else [plan]


def _must_fire(fault: Mapping[str, Any], written: Any) -> bool:
    keys = {*fault, *(written if isinstance(written, Mapping) else ())}
    return keys.isdisjoint({"rate", "afterWrite"})


def _is_used_in_teardown(request: pytest.FixtureRequest) -> bool:
    """Return whether a fixture that depends on the cluster may run it after the test."""
    # pytest has no public way to list the definitions of a test's fixtures.
    by_name = request.node._fixtureinfo.name2fixturedefs
    definitions = [each for overrides in by_name.values() for each in overrides]
    dependents, names = set(), [request.fixturename]
    for name in names:
        found = [each for each in definitions if name in each.argnames and each not in dependents]
        dependents.update(found)
        names += [each.argname for each in found]
    return any(map(_may_have_teardown, dependents))


def _may_have_teardown(fixture: Any) -> bool:
    function = unwrap(fixture.func)
    is_generator = isgeneratorfunction(function) or isasyncgenfunction(function)
    return is_generator or "request" in fixture.argnames
