"""Tell what has led up to a failure: the last writes, and the pods that have finished."""

import textwrap
from collections.abc import Iterator
from itertools import groupby
from typing import NamedTuple

from kcm_lite.api.codec.serial import encode
from kcm_lite.api.meta import Object
from kcm_lite.api.scheme import resource_of
from kcm_lite.notebook.rules.expected import in_words
from kcm_lite.notebook.rules.objects import Json, image_of
from kcm_lite.notebook.rules.story import Story
from kcm_lite.notebook.rules.traffic import Sent
from kcm_lite.sim.engine.engine import CLUSTER
from kcm_lite.trace import ApiWrite, Note

LENGTH = 10
"""The number of steps to show."""


class Step(NamedTuple):
    """Neighboring steps that have the same ``action`` become one line."""

    time: float
    text: str
    action: object


def last_steps(story: Story, end: float, with_status: bool) -> list[tuple[float, str]]:
    """Return the time and the text of the last steps until ``end``.

    Status updates are most of a manager's writes, so they appear only if they matter or fail.
    """
    numbers = {write.name: number for number, write in enumerate(story.creations(), 1)}
    steps = [*_outside_steps(story, numbers)]
    for sent in story.traffic.sent:
        matters = sent.request.subresource != "status" or (with_status and not sent.error)
        if sent.is_write and (matters or _fails(sent)):
            steps.append(_request_step(sent, numbers, has_several=story.manager.lives > 1))
    steps = sorted((step for step in steps if step.time <= end), key=lambda step: step.time)
    lines = []
    for _, similar in groupby(steps, lambda step: step.action):
        first, *others = similar
        more = f", and {len(others)} more like it" if others else ""
        if others and others[-1].time > first.time + 0.1:
            more += f" until {others[-1].time:.1f} s"
        lines.append((first.time, first.text + more))
    return lines[-LENGTH:]


def _fails(sent: Sent) -> bool:
    return sent.error is not None and getattr(sent.error, "reason", "") != "Conflict"


def _outside_steps(story: Story, numbers: dict[str, int]) -> Iterator[Step]:
    for note in story.trace.of(Note):
        is_about_a_request = "error" in (note.data or {})  # which shows its own error
        if note.source != CLUSTER and not is_about_a_request:
            yield Step(note.t, note.text, note)
    for write in story.trace.of(ApiWrite):
        obj = write.old or write.new
        if obj and write.agent == "user":
            change = _change(write.verb, write.old, write.new)
            text = f"a user {_verb(write.verb)} {_name(obj, numbers)}{change}"
            yield Step(write.t, text, (write.verb, write.resource, change))
        elif write.resource == "pods" and write.old and write.verb != "delete" and write.new:
            old, new = (encode(pod)["status"]["phase"] for pod in (write.old, write.new))
            if old != new and new in ("Succeeded", "Failed"):
                end = "stopped" if write.old.metadata.deletion_timestamp else new.lower()
                yield Step(write.t, f"{_name(write.old, numbers)} has {end}", end)


def _request_step(sent: Sent, numbers: dict[str, int], has_several: bool) -> Step:
    request = sent.request
    new = next((each for each in (sent.response, request.body) if isinstance(each, Object)), None)
    obj = sent.before or new
    subject = _name(obj, numbers) if obj else f"{sent.resource}/{request.name}"
    functions = [line.code.co_qualname for line in sent.lines]
    # A method belongs to the client, which is the same for every request.
    actor = " > ".join([name for name in functions if "." not in name][-2:]) or "the manager"
    if has_several:
        actor = f"manager {sent.manager}: {actor}"
    if sent.error:
        change = ", but gets a conflict"
        if _fails(sent):
            change = f", which fails ({textwrap.shorten(str(sent.error), 240)})"
        action = actor, request.verb, sent.resource, type(sent.error).__name__
    else:
        change = _change(request.verb, sent.before, new)
        action = actor, request.verb, sent.resource, change
    return Step(sent.time, f"{actor} {_verb(request.verb)} {subject}{change}", action)


def _verb(verb: str) -> str:
    return "updates" if verb == "patch" else f"{verb}s"


def _name(obj: Object, numbers: dict[str, int]) -> str:
    kind = resource_of(obj).kind
    if kind == "Pod":
        name = obj.metadata.name
        if name not in numbers:
            return "a pod"
        return f"pod {numbers[name]}" + ("" if obj.metadata.generate_name else f" ({name})")
    if kind == "ReplicaSet" and obj.metadata.owner_references and obj.metadata.uid:
        return f"the ReplicaSet of {image_of(encode(obj))}"
    if kind == "Event":
        return f"the Event {encode(obj).get('reason')}"
    return f"{kind} {obj.metadata.name}"


def _change(verb: str, old: Object | None, new: Object | None) -> str:
    if verb == "delete" or not old or not new:
        return ""
    before, after = _fields(old), _fields(new)
    changes = [
        f"{name} {in_words(before.get(name))} -> {in_words(after.get(name))}"
        for name in before | after
        if (before.get(name) or None) != (after.get(name) or None)
    ]
    return f": {'; '.join(changes)}" if changes else ""


def _fields(obj: Object) -> Json:
    """Return the fields whose changes tell a story, each with a short value."""
    data = encode(obj)
    metadata = data["metadata"]
    spec = data.get("spec", {})
    status = data.get("status", {})
    fields: Json = {name: value for name, value in spec.items() if isinstance(value, int | str)}
    fields.pop("renewTime", None)  # so that renewals become one line
    if spec.get("template", {}).get("spec", {}).get("containers"):
        fields["image"] = image_of(data)
    for name, value in status.items():
        if isinstance(value, int | str):
            fields[f"status.{name}"] = value
    for each in status.get("conditions", []):
        fields[each["type"]] = f"{each.get('status')} ({each.get('reason', 'no reason')})"
    fields["uncounted pods"] = sum(map(len, status.get("uncountedTerminatedPods", {}).values()))
    for name, value in metadata.get("annotations", {}).items():
        fields[name.rpartition("/")[2]] = textwrap.shorten(value, 40)
    fields["labels"] = metadata.get("labels")
    fields["finalizers"] = [name.rpartition("/")[2] for name in metadata.get("finalizers", [])]
    fields["owners"] = [each.get("name") for each in metadata.get("ownerReferences", [])]
    return fields
