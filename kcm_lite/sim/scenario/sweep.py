"""Run a scenario with different settings, and summarize each run.

>>> variants = Variants.of(text)                                     # doctest: +SKIP
>>> variants(maxSurge=2, readyAfter="5s", seed=7)
{'seconds': 23.1, 'unavailable': 12, 'surge': 2, 'created': 50}

There are three kinds of setting:

- a field of the scenario: ``nodes``, ``seed``, ``startAtSecond``, ``until``;
- a key of the kubelet profile, such as ``readyAfter``: see `kcm_lite.sim.nodes.profile`;
- a field of the workload's manifest, as a path (``spec.template.spec.priority``) or, for those in
  `SHORT`, by the field name alone (``maxSurge``).
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from kcm_lite.api.apps import Deployment
from kcm_lite.api.batch import Job
from kcm_lite.api.codec.yaml import Document, load_documents
from kcm_lite.api.meta import controller_of
from kcm_lite.sim.input.check import BadInput, Problem, nearest, show
from kcm_lite.sim.nodes.profile import KEYS
from kcm_lite.sim.report.deployments import Course, courses
from kcm_lite.sim.report.jobs import JobCourse, job_courses
from kcm_lite.sim.scenario.parse import Scenario, parse_scenario
from kcm_lite.sim.scenario.run import Run, run_scenario
from kcm_lite.trace import ApiWrite, Trace

SCENARIO = ("nodes", "seed", "startAtSecond", "until")
SHORT = {
    path.rpartition(".")[2]: path
    for path in (
        "spec.activeDeadlineSeconds",
        "spec.backoffLimit",
        "spec.backoffLimitPerIndex",
        "spec.completions",
        "spec.minReadySeconds",
        "spec.parallelism",
        "spec.progressDeadlineSeconds",
        "spec.replicas",
        "spec.strategy.rollingUpdate.maxSurge",
        "spec.strategy.rollingUpdate.maxUnavailable",
    )
}
"""Workload fields that can be set by name instead of by path."""

KINDS = {kind.KIND: kind for kind in (Deployment, Job)}
"""The kinds that `summary` supports."""


@dataclass(frozen=True)
class Variants:
    """A picklable callable that runs a scenario with the given settings.

    Attributes:
        document: The original scenario document.
        target: The index in ``objects`` of the workload to modify and measure.
    """

    document: Document
    target: int

    @classmethod
    def of(cls, text: str, *, target: str = "") -> Variants:
        """Parse a scenario.

        Args:
            text: A single YAML document.
            target: The Deployment or Job to measure, as ``Kind/name``. Required if there are
                several.

        Raises:
            BadInput: The scenario is invalid, or the target is missing or ambiguous.
        """
        documents = load_documents(text)
        if len(documents) != 1:
            raise BadInput([Problem("", f"got {len(documents)} documents, want one scenario")])
        parse_scenario(documents[0])
        first = documents[0]
        document = Document(first.source, first.index, first.line, first.raw)  # without the text
        return cls(document, _target(document.raw.get("objects") or (), target))

    def __call__(self, **settings: Any) -> dict[str, Any]:
        """Run the scenario with these settings and return its `summary`.

        Raises:
            BadInput: A setting is unknown, or its value is invalid.
        """
        return summary(run_scenario(self.scenario(settings), detail=False), self.about)

    @property
    def about(self) -> str:
        """``Kind/name`` of the target."""
        manifest = self.document.raw["objects"][self.target]
        return f"{manifest['kind']}/{manifest['metadata']['name']}"

    def scenario(self, settings: Mapping[str, Any]) -> Scenario:
        """Return the scenario with the settings applied.

        Raises:
            BadInput: A setting is unknown, or its value is invalid.
        """
        check_names(settings)
        raw: Any = self.document.raw
        for name, value in settings.items():
            path: list[str | int]
            if name in SCENARIO:
                path = [name]
            elif name in KEYS:
                path = ["kubelet", name]
            else:
                path = ["objects", self.target, *SHORT.get(name, name).split(".")]
            raw = _with(raw, path, value)
        source = self.document
        return parse_scenario(Document(source.source, source.index, source.line, raw))


def check_names(names: Iterable[str]) -> None:
    """Validate the names of settings.

    Raises:
        BadInput: A name is unknown. The error lists all unknown names.
    """
    known = [*SCENARIO, *KEYS, *SHORT]
    want = f"want one of {', '.join(known)}, or a path such as spec.replicas"
    problems = [
        Problem(name, f"this name is not a setting{nearest(name, known)}; {want}")
        for name in names
        if name not in known and not name.startswith(("spec.", "metadata."))
    ]
    if problems:
        raise BadInput(problems)


def _target(objects: Iterable[Mapping[str, Any]], requested: str) -> int:
    have = {
        f"{o['kind']}/{o['metadata']['name']}": i
        for i, o in enumerate(objects)
        if o.get("kind") in KINDS and o.get("metadata", {}).get("name")
    }
    if requested in have:
        return have[requested]
    if len(have) == 1 and not requested:
        return next(iter(have.values()))
    got = f"got {show(requested)}, " if requested else "no target is set; "
    want = f"want one of {', '.join(have)}" if have else f"want a {' or a '.join(KINDS)} in objects"
    raise BadInput([Problem("target", f"{got}{want}{nearest(requested, have)}")])


def _with(raw: Any, path: list[str | int], value: Any) -> Any:
    """Return a copy of a document with a value set at a path, creating any missing parents."""
    if not path:
        return value
    key, rest = path[0], path[1:]
    if isinstance(raw, list | tuple):
        return [_with(v, rest, value) if i == key else v for i, v in enumerate(raw)]
    here = raw if isinstance(raw, Mapping) else {}
    return {**here, key: _with(here.get(key), rest, value)}


# ---- summaries


def summary(run: Run, about: str) -> dict[str, Any]:
    """Summarize a Deployment or Job from its last change to the end of the run.

    ``seconds`` is the time that the workload took to finish, or None if it did not. ``created`` is
    the number of pods created.

    For a Deployment, ``unavailable`` is the peak number of unavailable replicas, and ``surge`` is
    the peak number of pods above the desired count, excluding terminating pods.

    For a Job, ``end`` is ``Complete``, ``Failed``, or empty if the Job is still running, and
    ``failed`` is the number of failed pods.

    Args:
        about: The Deployment or Job, as ``Kind/name``.
    """
    kind, _, name = about.partition("/")
    trace, end = run.cluster.trace, run.scenario.until
    if KINDS[kind] is Job:
        ran = [c for c in job_courses(trace, end) if c.last.metadata.name == name]
        return _job(ran[-1])
    rolled = [c for c in courses(trace, end) if c.last.metadata.name == name]
    return _deployment(trace, rolled[-1], end)


def _deployment(trace: Trace, course: Course, end: float) -> dict[str, Any]:
    points, start = course.window(end), course.changed
    return {
        "seconds": None if course.finished is None else round(course.finished - start, 9),
        "unavailable": max(max(p.wanted - p.available, 0) for p in points),
        "surge": max(max(p.pods - p.wanted, 0) for p in points),
        "created": _created(trace, {name for _, name, _ in course.sizes}, start),
    }


def _created(trace: Trace, sets: set[str], start: float) -> int:
    """Count the pods created for the given ReplicaSets since ``start``."""
    writes = trace.of(ApiWrite, verb="create", resource="pods", subresource="")
    owners = (controller_of(w.new) for w in writes if w.t >= start and w.new is not None)
    return sum(ref is not None and ref.name in sets for ref in owners)


def _job(course: JobCourse) -> dict[str, Any]:
    return {
        "seconds": None if course.ended is None else round(course.ended - course.started, 9),
        "end": course.verdict.type if course.verdict is not None else "",
        "created": course.pods,
        "failed": course.last.status.failed or 0,
    }
