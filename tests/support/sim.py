"""Scenarios and a fake terminal for the tests of the simulator."""

import io
from typing import Any

from kcm_lite.api.codec.yaml import Document
from kcm_lite.sim.scenario.parse import Scenario, parse_scenario
from kcm_lite.sim.scenario.run import Run, run_scenario
from kcm_lite.whatif.results import notes


def scenario(**raw: Any) -> Scenario:
    document = {"id": "test", "until": 20, **raw}
    return parse_scenario(Document("test.yaml", 1, 1, document))


def run(**raw: Any) -> Run:
    return run_scenario(scenario(**raw))


def assertion_notes_of(result: Run) -> list[str]:
    return [note for group in notes(result) for note in group if note.startswith("expect[")]


class Screen(io.StringIO):
    """A terminal, as far as a program can tell."""

    def __init__(self, encoding: str = "utf-8") -> None:
        super().__init__()
        self._encoding = encoding

    @property
    def encoding(self) -> str:  # type: ignore[override]
        return self._encoding

    def isatty(self) -> bool:
        return True
