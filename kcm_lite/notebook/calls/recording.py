"""What ``follow_calls`` has recorded, as rows, as text and as data for the interactive tree."""

import textwrap
from collections.abc import Collection, Iterator
from functools import cache
from typing import Any

from kcm_lite.api.codec.secretvalues import redact, secret_data
from kcm_lite.controllers.setup.builtin import ALL_REGISTERED
from kcm_lite.notebook.calls import page, tree
from kcm_lite.notebook.calls.call import Call
from kcm_lite.notebook.calls.data import describe
from kcm_lite.notebook.calls.names import TTL_STEPS, WORKER_STEPS, go_functions
from kcm_lite.notebook.calls.recorder import MAX_CALLS, Recorder
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.waiting.durations import unknown_durations
from kcm_lite.trace import ApiWrite
from kcm_lite.util.spelling import closest

AGENTS = {
    "replicaset-controller",
    "replication-controller",
    "deployment-controller",
    "job-controller",
}
"""The controllers whose calls are recorded. ReplicationControllers use the ReplicaSet's code."""
TTL_AGENT = "ttl-after-finished-controller"
SMALL_TREE = 60
"""An interactive tree with more lines than this starts folded."""
MAX_RESULT = 200  # characters


def omitted_names(unfold: Collection[str], *, workers: bool) -> list[str]:
    """Return the functions that a tree has only on request, and that were not requested."""
    omitted = [] if workers else list(WORKER_STEPS)
    if not any(name.endswith(TTL_STEPS) for name in unfold):
        omitted += TTL_STEPS
    return omitted


def check_names(names: Collection[str], *, workers: bool) -> None:
    """Reject a name at which no tree can be unfolded."""
    shown = {name for row in go_functions() if row.callers for name in (row.name, row.full_name)}
    for name in names:
        if name in shown:
            if not workers and name.rpartition(".")[2] in WORKER_STEPS:
                raise ValueError(f'unfold: trees do not show "{name}" unless you pass workers=True')
            continue
        if related := [f'"{row.name}"' for row in go_functions() if name in row.keywords]:
            raise ValueError(f'unfold: "{name}" is not a function; use {" or ".join(related)}')
        if any(name in (row.name, row.full_name) for row in go_functions()):
            remedy = 'see the reference page "Go names" for its Python counterpart'
            raise ValueError(f'unfold: trees do not show "{name}"; {remedy}')
        close = closest(str(name), shown)
        remedy = f'did you mean "{close}"?' if close else 'use a name such as "manageReplicas"'
        raise ValueError(f'unfold: unknown Go function "{name}"; {remedy}')


class Calls:
    """The calls of a ``with`` block. They are available once the block has ended.

    Attributes:
        rows: A dictionary for each call, in the order of the tree.
        notes: What the tree does not show although it happened.
    """

    def __init__(self, cluster: Cluster, unfold: Collection[str], omitted: Collection[str]) -> None:
        self.rows: list[dict[str, Any]] = []
        self.notes: list[str] = []
        self._cluster, self._unfold = cluster, unfold
        self._omitted = omitted
        self._first_record = len(cluster.trace.records)
        self._roots: list[Call] = []

    def collect(self, recorder: Recorder) -> None:
        """Take the calls of a recorder that has stopped."""
        self._roots = tree.handlers_by_controller(recorder.roots)
        calls = [pair for root in self._roots for pair in root.walk()]
        secrets = self._secrets()
        hidden = cache(lambda text: redact(text, secrets))
        for _, call in calls:
            call.arguments = hidden(call.arguments)
            call.result = textwrap.shorten(hidden(call.result), MAX_RESULT, placeholder=" ...")
            if not call.finished:
                call.result = "still running"
        self.rows = [_row(root, depth, call) for root in self._roots for depth, call in root.walk()]
        self.notes = list(self._notes(recorder))

    def _secrets(self) -> set[str]:
        writes = self._cluster.trace.of(ApiWrite, resource="secrets")
        return {value for write in writes if write.new for value in secret_data(write.new).values()}

    def _notes(self, recorder: Recorder) -> Iterator[str]:
        if recorder.displaced:
            last = max((row["time"] for row in self.rows), default=None)
            when = "before the first call" if last is None else f"after the call at {last:.3f} s"
            yield (
                f"Recording stopped {when}, because Python's trace function was replaced, as it is "
                "by a debugger. The run continued. Remove the breakpoint to record all of it."
            )
        elif not self._roots:
            yield (
                "No calls were recorded. Inside the block, change a ReplicaSet, a Deployment or "
                "a Job of this cluster, and then call its run_for."
            )
        if recorder.stopped_at is not None:
            yield (
                f"Recording stopped at {recorder.stopped_at:.3f} s, at the limit of {MAX_CALLS:,} "
                "calls. The run continued. Use fewer pods or a shorter block."
            )
        for sentence in unknown_durations(self._cluster):
            yield f"{sentence}."
        if resumed := [root.function.name for root in self._roots if root.resumed]:
            names = ", ".join(dict.fromkeys(resumed))
            yield f"{names} began before the block, so its earlier calls are missing."
        if others := self._other_controllers():
            yield (
                f"Not shown: {', '.join(others)}, which also wrote to the API server. The tree has "
                "only startup and the ReplicaSet, Deployment and Job controllers."
            )
            if TTL_AGENT in others:
                yield 'To add the syncs of the TTL controller, pass unfold="processJob".'
        called = {call.function for root in self._roots for _, call in root.walk()}
        called_names = {name for row in called for name in (row.name, row.full_name)}
        # An edited story often takes another branch, so one missing name is not a problem.
        if called and self._unfold and called_names.isdisjoint(self._unfold):
            yield f"The recording has no call of {' or '.join(self._unfold)}."

    def _other_controllers(self) -> list[str]:
        records = self._cluster.trace.records[self._first_record :]
        writers = {record.agent for record in records if isinstance(record, ApiWrite)}
        if "processJob" not in self._omitted:
            writers.discard(TTL_AGENT)
        return sorted(writers & {each.agent for each in ALL_REGISTERED.values()} - AGENTS)

    def _lines(self, *, interactive: bool) -> list[tree.Line]:
        lines = tree.merged(self._roots)
        if self._unfold:
            tree.unfold_around(lines, self._unfold)
        elif not interactive or len(self.rows) <= SMALL_TREE:
            tree.unfold_all(lines)
        return lines

    def __repr__(self) -> str:
        return "\n".join([*tree.as_text(self._lines(interactive=False)), *self.notes])

    def _repr_html_(self) -> str:
        return page.html(self.data())

    def data(self) -> dict[str, Any]:
        """Return what ``tree.js`` draws."""
        return {
            **describe(self._lines(interactive=True)),
            "unfold": list(self._unfold),
            "needWorkers": [name for name in WORKER_STEPS if name in self._omitted],
            "notes": self.notes,
        }


def _row(root: Call, depth: int, call: Call) -> dict[str, Any]:
    return {
        "time": call.time,
        "depth": depth,
        "name": call.function.name,
        "file": call.function.file,
        "arguments": call.arguments,
        "result": call.result,
        "controller": root.function.subject,
        "requests": len(call.requests),
        "python": f"{call.module}.{call.code.co_qualname}",
    }
