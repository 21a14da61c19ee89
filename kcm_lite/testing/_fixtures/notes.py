"""Show the notes of the assertions in pytest's summary."""

from __future__ import annotations

from collections.abc import Generator
from typing import Any

import pytest

from kcm_lite._notes import LISTENERS

MAX_TESTS = 3  # a parametrized test can repeat a note hundreds of times


class NoteHooks:
    """Collects the notes of one pytest run."""

    def __init__(self) -> None:
        self._pending: list[str] = []
        self._tests: dict[str, dict[str, None]] = {}  # the IDs of the tests, by note

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_protocol(self) -> Generator[None, Any, None]:
        """Listen during a test and its fixtures."""
        LISTENERS.append(self._listen)
        yield
        LISTENERS.remove(self._listen)

    def _listen(self, note: str) -> None:
        self._pending.append(note)

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_makereport(self) -> Generator[None, Any, None]:
        """Attach the notes to the report, which pytest-xdist sends to the main process."""
        outcome = yield
        if self._pending:
            outcome.get_result().kcm_lite_notes = self._pending
            self._pending = []

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Keep the notes of a report."""
        for note in getattr(report, "kcm_lite_notes", ()):
            self._tests.setdefault(note, {})[report.nodeid] = None

    def pytest_terminal_summary(self, terminalreporter: Any) -> None:
        """Print each note below the tests that have it, as pytest does for warnings."""
        if self._tests:
            terminalreporter.section("kcm-lite notes")
        for note, tests in self._tests.items():
            for test in list(tests)[:MAX_TESTS]:
                terminalreporter.line(test)
            if len(tests) > MAX_TESTS:
                terminalreporter.line(f"... and {len(tests) - MAX_TESTS} more")
            terminalreporter.line(f"  {note}")
