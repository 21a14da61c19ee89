"""Render an animation as self-contained HTML that plays in notebooks and on static pages."""

import re
from collections.abc import Sequence
from html import escape
from importlib.resources import files
from typing import Any

import msgspec

from kcm_lite.viz.figures import COLOURS
from kcm_lite.viz.film.beats import Run
from kcm_lite.viz.show import is_static

SCRIPTS = ("stage.js", "parts.js", "player.js")
STATES = ("pending", "running", "ready", "terminating", "failed")


class Film:
    """An animation of one or more runs. A notebook displays it as a cell's output.

    Args:
        runs: The runs to play. If there are several, each gets a button.
        scene: The diagram: ``cluster``, ``queue`` or ``manager``.
        label: A description for screen readers.
        invite: The text shown before playback. Defaults to the first step's narration.
        linked: Whether the animation plays automatically and the page URL can link to a step.
            Enable this for only one animation per page.

    Raises:
        ValueError: A run has no steps, or refers to a place that is not in the diagram.
    """

    def __init__(
        self,
        runs: Sequence[Run],
        scene: str,
        label: str,
        *,
        invite: str = "",
        linked: bool = False,
    ) -> None:
        self.runs = tuple(runs)
        _check(self.runs, scene)
        data = {"runs": runs, "invite": invite or runs[0].beats[0].say, "linked": linked}
        # Render eagerly, because an error in a display hook would not fail the book's build.
        self._html = _page(_buttons(runs) + _stage(scene), scene, label, data)

    def __repr__(self) -> str:
        beats = sum(len(run.beats) for run in self.runs)
        return f"Film of {', '.join(run.title for run in self.runs)}: {beats} steps"

    def _repr_html_(self) -> str:
        return self._html


def _check(runs: Sequence[Run], scene: str) -> None:
    places = set(re.findall(r'data-place="([^"]+)"', _asset(f"{scene}.html")))
    for run in runs:
        if not run.beats:
            raise ValueError(f"{run.title}: nothing happens in this run, so it cannot be animated")
        changes = [*run.start, *(change for beat in run.beats for change in beat.changes)]
        used = {place for beat in run.beats for flight in beat.flights for place in flight.way}
        used |= {change[1] for change in changes if change[0] != "drop"}
        if unknown := used - places - {change[2] for change in changes if change[0] == "put"}:
            raise ValueError(f"{run.title}: the diagram has no {', '.join(sorted(unknown))}")


def _page(picture: str, scene: str, label: str, data: dict[str, Any]) -> str:
    colours = ";".join(f"--kcm-state-{state}:{COLOURS[state]}" for state in STATES)
    content = msgspec.json.encode(data).decode().replace("<", "\\u003c")
    script = "".join(map(_asset, SCRIPTS))
    return (
        f'<figure class="kcm-film" style="{colours}" role="group" aria-label="{escape(label)}">'
        f"{picture}{_asset('bar.html')}"
        f'<script type="application/json" class="kcm-data">{content}</script></figure>'
        f"<style>{_asset('film.css')}{_asset(f'{scene}.css')}</style>"
        f"<script>(() => {{\n{script}}})();</script>"
    )


def _buttons(runs: Sequence[Run]) -> str:
    """Return a button for each run, if there is a choice."""
    buttons = (f'<button type="button" data-run="{r.id}">{escape(r.title)}</button>' for r in runs)
    group = f'<div class="kcm-runs" role="group" aria-label="Try it">{"".join(buttons)}</div>'
    return group if len(runs) > 1 else ""


def _stage(scene: str) -> str:
    """Return the diagram's HTML. In Jupyter, its links point to notebooks instead of pages."""
    html = _asset(f"{scene}.html")
    return html if is_static() else re.sub(r'(href="[\w/]+)\.html"', r'\1.ipynb"', html)


def _asset(name: str) -> str:
    return files("kcm_lite.viz.film").joinpath(name).read_text(encoding="utf-8")
