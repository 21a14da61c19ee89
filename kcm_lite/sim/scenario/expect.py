"""Parse a scenario's assertions and evaluate them against the trace of a run.

Each entry of ``expect`` has an optional time, a subject and a comparison::

    expect:
    - at: 10                            # seconds or a duration; defaults to the end of the run
      object: ReplicaSet/web            # Kind/name, or Kind/namespace/name
      path: status.readyReplicas
      equals: 3
    - within: 30                        # at least once in the first 30 seconds
      pods: {owner: web, ready: true}
      atLeast: 2
    - always: [10, 60]                  # throughout the interval; true means the whole run
      pods: {phase: Failed}
      count: 0
    - event: {reason: FailedCreate, object: ReplicaSet/web}
      atLeast: 3
    - object: ReplicaSet/web
      verdict: complete

See *Scenario file reference* for all subjects, filters and comparisons.
"""

import re
from collections.abc import Callable, Iterable, Mapping
from functools import cache, partial
from math import inf
from typing import Any

import msgspec

from kcm_lite.api.codec.fieldcheck import type_at
from kcm_lite.api.codec.redaction import REDACTED, mask, redact
from kcm_lite.api.codec.scalars import DecodeError
from kcm_lite.api.codec.serial import encode
from kcm_lite.api.core import Event, Pod
from kcm_lite.sim.input.amounts import amount_of
from kcm_lite.sim.input.check import (
    Check,
    Problem,
    anything,
    boolean,
    choice,
    integer,
    list_of,
    nearest,
    record,
    show,
    string,
)
from kcm_lite.sim.input.durations import duration
from kcm_lite.sim.input.fields import COMPARISONS, Step, holds, steps_of, walk
from kcm_lite.sim.input.pattern import Pattern
from kcm_lite.sim.manifests.kinds import resource_named
from kcm_lite.sim.report.history import accepted_writes
from kcm_lite.sim.report.verdicts import VERDICTS, verdict_of
from kcm_lite.sim.scenario import filters
from kcm_lite.sim.scenario.filters import Key, filter_of, object_key
from kcm_lite.trace import ApiWrite, Refusal, SyncEnd, Trace

Test = Callable[[Any], bool]


class Expectation(msgspec.Struct, frozen=True):
    """A parsed assertion.

    Attributes:
        where: Its path in the file, such as ``expect[2]``.
        text: The assertion, formatted on one line.
        mode: One of ``at``, ``within`` and ``always``.
        start: The start of the interval, in seconds.
        end: The end of the interval. Infinity means the end of the run.
        subject: One of ``object``, ``pods``, ``event``, ``writes``, ``syncs`` and ``refused``.
        key: The object's kind, namespace and name, if the subject is ``object``.
        look: Extracts the value from an object. For other subjects, returns whether an item matches
            the filter.
        test: Returns whether a value satisfies the assertion.
        compares: Whether the assertion reads a field, which requires the object to have existed.
    """

    where: str
    text: str
    mode: str
    start: float
    end: float
    subject: str
    key: Key | None
    look: Callable[[Any], Any]
    test: Test
    compares: bool = False
    _secret: bool = False  # whether the field can hold a Secret's values
    _terms: Mapping[str, Any] = {}  # the validated keys, for the notes about missing evidence


class Outcome(msgspec.Struct, frozen=True):
    """The result of an assertion.

    Attributes:
        ok: Whether the assertion passed.
        t: When the result was determined: the first violation, the first success or the end of the
            interval.
        found: The observed value at that time.
    """

    expectation: Expectation
    ok: bool
    t: float
    found: Any


# ---- parsing


def check_expect(
    value: Any, path: str, problems: list[Problem], *, namespace: str
) -> tuple[Expectation, ...]:
    """Validate and parse a list of assertions."""
    entries = list_of(partial(_entry, namespace=namespace))(value, path, problems)
    return tuple(e for e in entries if e is not None)


OBJECT = "object"
SUBJECTS = (OBJECT, *filters.FIELDS)
FIELDS: Mapping[str, Check] = {
    "at": duration,
    "within": anything,
    "always": anything,
    OBJECT: string,
    "path": string,
    "exists": boolean,
    "verdict": choice(*VERDICTS),
    **filters.FIELDS,
    "count": integer(0),
    **dict.fromkeys(COMPARISONS, anything),
}


def _entry(value: Any, path: str, problems: list[Problem], *, namespace: str) -> Expectation | None:
    before = len(problems)
    raw = record(FIELDS)(value, path, problems)
    mode, start, end = _interval(raw, path, problems)
    subjects = [s for s in SUBJECTS if s in raw]
    if isinstance(value, Mapping) and len(subjects) != 1:
        problems.append(
            Problem(path, f"an assertion must have exactly one of {', '.join(SUBJECTS)}")
        )
    if len(problems) > before:
        return None
    subject, key, secret = subjects[0], None, False
    if subject == OBJECT:
        key = object_key(raw["object"], f"{path}.object", problems, namespace)
        extract, test = _object(raw, path, problems)
        if len(problems) == before and "path" in raw:
            secret = _reads_secret(key[0], steps_of(raw["path"], path, problems))
            if _check_field(raw, path, problems, secret=secret) == "quantity":
                test = _with_equal_quantities(raw, test)
    else:
        for word in ("path", "verdict", "exists"):
            if word in raw:
                text = f"{word} can only be used with object; remove it"
                problems.append(Problem(f"{path}.{word}", text))
        default = 1 if subject in ("event", "refused") else None
        test = _comparison(raw, path, problems, default=default)
        extract = filter_of(subject, raw[subject], f"{path}.{subject}", problems, namespace)
    if len(problems) > before:
        return None
    shown = {k: mask(v) if secret and k in COMPARISONS else v for k, v in value.items()}
    text = ", ".join(f"{k}: {_inline(v)}" for k, v in shown.items())
    if involved := raw.get("event", {}).get("object"):
        raw["event"] |= {"object": object_key(involved, path, problems, namespace)}
    return Expectation(
        path, text, mode, start, end, subject, key, extract, test, "path" in raw, secret, raw
    )


def _with_equal_quantities(raw: Mapping[str, Any], test: Test) -> Test:
    """Let a test accept any spelling of a quantity, such as ``1024Mi`` for ``1Gi``."""

    def test_quantity(found: Any) -> bool:
        amount = amount_of(found)
        for word in ("equals", "notEquals"):
            if amount is not None and amount == amount_of(raw.get(word)):
                return test(raw[word])
        return test(found)

    return test_quantity


def _reads_secret(kind: str, steps: list[Step]) -> bool:
    if kind == "Secret" and steps[:1] == ["metadata"]:
        return steps[1:2] in ([], ["annotations"])
    return "stringData" in steps or (kind == "Secret" and steps[:1] == ["data"])


def _inline(value: Any) -> str:
    if isinstance(value, Mapping):
        return "{" + ", ".join(f"{k}: {_inline(v)}" for k, v in value.items()) + "}"
    return value if isinstance(value, str) else show(value)


def _interval(raw: dict[str, Any], path: str, problems: list[Problem]) -> tuple[str, float, float]:
    given = [k for k in ("at", "within", "always") if k in raw]
    if not given:
        return "at", inf, inf
    if len(given) > 1:
        problems.append(Problem(path, f"an assertion can have only one of {', '.join(given)}"))
    mode = given[0]
    value, inner = raw[mode], f"{path}.{mode}"
    if mode == "at":
        return mode, value, value
    if mode == "always" and value is True:
        return mode, 0.0, inf
    if isinstance(value, list):
        if len(value) != 2:
            problems.append(Problem(inner, f"got {show(value)}, want [from, to]"))
            return mode, 0.0, inf
        start, end = (duration(v, f"{inner}[{i}]", problems) for i, v in enumerate(value))
        if end < start:
            problems.append(Problem(inner, f"got {show(value)}, want the earlier time first"))
        return mode, start, end
    return mode, 0.0, duration(value, inner, problems)


def _object(
    raw: dict[str, Any], path: str, problems: list[Problem]
) -> tuple[Callable[[Any], Any], Test]:
    if "verdict" in raw:
        _only(raw, ("verdict",), path, problems)
        return verdict_of, lambda found: bool(found == raw["verdict"])
    if "exists" in raw and "path" not in raw:
        _only(raw, ("exists",), path, problems)
        return lambda obj: obj is not None, lambda found: bool(found == raw["exists"])
    if "path" not in raw:
        problems.append(
            Problem(path, "an assertion about an object requires path, verdict or exists")
        )
        return lambda obj: None, lambda found: False
    steps = steps_of(raw["path"], f"{path}.path", problems)
    if "exists" in raw:
        _only(raw, ("path", "exists"), path, problems)
        test: Test = lambda found: (found is not None) == raw["exists"]  # noqa: E731
    else:
        test = _comparison(raw, path, problems, default=None)
    return lambda obj: None if obj is None else walk(encode(obj), steps), test


SCALARS: Mapping[str, tuple[type[Any], ...]] = {
    "string": (str,),
    "bool": (bool,),
    "int32": (int, float),
    "int64": (int, float),
}
WORDS = {"string": "a string", "bool": "true or false"}


def _check_field(
    raw: Mapping[str, Any], path: str, problems: list[Problem], *, secret: bool
) -> str:
    """Check that the field exists in the schema and that the expected value has its type.

    Otherwise, ``equals: 0`` would always pass for a misspelled field.

    Returns:
        The field's type in the schema.
    """
    resource = resource_named(raw["object"].partition("/")[0])
    kind = resource.kind
    steps = steps_of(raw["path"], path, problems)
    try:
        found = type_at(resource.api_version, kind, steps)
    except DecodeError as error:
        hint = nearest(error.path.rpartition(".")[2], error.choices)
        text = f'got "{raw["path"]}": {kind} has no such field{hint}'
        problems.append(Problem(f"{path}.path", text))
        return ""
    types = SCALARS.get("string" if "|" in found else found)
    for word in ("equals", "notEquals"):
        expected = raw.get(word)
        if types is None or expected is None or type(expected) in types:
            continue
        want = WORDS.get("string" if str in types else found, "a number")
        got = REDACTED if secret else show(expected)
        problems.append(Problem(f"{path}.{word}", f"got {got}, want {want}"))
    return found


def _only(raw: dict[str, Any], words: Iterable[str], path: str, problems: list[Problem]) -> None:
    for word in (*COMPARISONS, "count", "path", "exists"):
        if word in raw and word not in words:
            text = f"{word} cannot be combined with {' and '.join(words)}; remove it"
            problems.append(Problem(f"{path}.{word}", text))


def _comparison(
    raw: dict[str, Any], path: str, problems: list[Problem], *, default: int | None
) -> Test:
    given = {k: raw[k] for k in COMPARISONS if k in raw}
    if "count" in raw:
        if "path" in raw:
            problems.append(
                Problem(f"{path}.count", "count cannot be combined with path; use equals instead")
            )
        given["count"] = raw["count"]
    if not given and default is not None:
        given["atLeast"] = default
    if not given:
        words = ", ".join(COMPARISONS if "path" in raw else ("count", *COMPARISONS))
        problems.append(Problem(path, f"the assertion has no comparison; add one of {words}"))
    for word in ("atLeast", "atMost"):
        bound = given.get(word, 0)
        is_number = isinstance(bound, int | float) and not isinstance(bound, bool)
        if not is_number and ("path" not in raw or amount_of(bound) is None):
            want = "a number or a quantity" if "path" in raw else "a number"
            problems.append(Problem(f"{path}.{word}", f"got {show(bound)}, want {want}"))
    if "matches" in given:
        try:
            given["matches"] = Pattern(given["matches"], f"{path}.matches")
        except (re.error, TypeError, OverflowError, RecursionError) as error:
            problems.append(
                Problem(f"{path}.matches", f"the value is not a regular expression: {error}")
            )
    return lambda found: all(holds(word, expected, found) for word, expected in given.items())


# ---- evaluation


COUNTED = {ApiWrite: "writes", SyncEnd: "syncs", Refusal: "refused"}
"""The assertion subject that counts each type of trace record."""


class _Watcher:
    """The state of one assertion while the trace is replayed."""

    def __init__(self, expectation: Expectation, end: float) -> None:
        self.e = expectation
        self.start, self.end = min(expectation.start, end), min(expectation.end, end)
        self.value: Any = expectation.look(None) if expectation.subject == OBJECT else 0
        # A count takes few values, but is tested after each of thousands of writes.
        self.test: Test = self.e.test if self.e.subject == OBJECT else cache(self.e.test)
        self.members: set[str] = set()
        self.missing = expectation.compares  # true until the object first appears
        self.outcome: Outcome | None = None

    def observe(self, record: ApiWrite | SyncEnd | Refusal) -> None:
        """Update the observed value from a trace record."""
        if self.e.subject == COUNTED[type(record)]:
            self.value += self.e.look(record)
        elif isinstance(record, ApiWrite) and record.code < 300:
            self.follow(record)

    def follow(self, write: ApiWrite) -> None:
        """Update the observed value from a successful write."""
        obj = write.new if write.new is not None else write.old
        if obj is None:
            return
        if self.e.subject == OBJECT:
            meta = obj.metadata
            if self.e.key == (obj.KIND, meta.namespace, meta.name):
                self.value, self.missing = self.e.look(write.new), False
        elif self.e.subject == "pods" and isinstance(obj, Pod):
            if write.new is not None and self.e.look(write.new):
                self.members.add(obj.metadata.uid)
            else:
                self.members.discard(obj.metadata.uid)
            self.value = len(self.members)
        elif self.e.subject == "event" and isinstance(write.new, Event) and self.e.look(write.new):
            old = write.old.count if isinstance(write.old, Event) else 0
            self.value += max(write.new.count or 1, 1) - old

    def decide(self, now: float, until: float) -> None:
        """Set the outcome if the value during the interval [now, until) determines it."""
        if self.outcome is not None:
            return
        moment = max(self.start, now)
        if moment < until and moment <= self.end:
            ok = self.test(self.value)
            if self.e.mode == "at" or ok != (self.e.mode == "always"):
                self.outcome = Outcome(self.e, ok, moment, self.value)
                return
        if self.end < until:  # the interval ended without an early result
            self.outcome = Outcome(self.e, self.e.mode == "always", self.end, self.value)


def evaluate(expectations: Iterable[Expectation], trace: Trace, end: float) -> list[Outcome]:
    """Evaluate assertions against the first ``end`` seconds of a trace."""
    watchers = [_Watcher(e, end) for e in expectations]
    for watcher in watchers:
        now = 0.0
        for entry in _records_for(watcher.e, trace):
            if entry.t > now:
                watcher.decide(now, entry.t)
                now = entry.t
            if watcher.outcome is not None and not watcher.missing:
                break
            watcher.observe(entry)
        watcher.decide(now, inf)
    return [_reported(w.outcome, missing=w.missing) for w in watchers if w.outcome]


def _records_for(expectation: Expectation, trace: Trace) -> list[Any]:
    """Return the records that can change the value of an assertion."""
    for kind, subject in COUNTED.items():
        if subject == expectation.subject:
            return [entry for entry in trace.records if type(entry) is kind]
    if expectation.key is not None:
        return [write for write, _ in accepted_writes(trace, name=expectation.key[2])]
    resource = "pods" if expectation.subject == "pods" else "events"
    return [write for write, _ in accepted_writes(trace, resource=resource)]


def _reported(outcome: Outcome, *, missing: bool) -> Outcome:
    """Hide a Secret's values in an outcome, or fail it if its object never existed."""
    expectation = outcome.expectation
    if missing:
        kind, namespace, name = expectation.key or ("", "", "")
        where = f" in {namespace}" if namespace else ""
        return Outcome(expectation, False, outcome.t, f"{kind}/{name} never existed{where}")
    hide = mask if expectation._secret else redact
    return msgspec.structs.replace(outcome, found=hide(outcome.found))
