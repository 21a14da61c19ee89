"""Compare the states of runs, apart from the values that differ between two runs without faults.

`end_state` knows which fields of the built-in kinds are generated. An operator can generate any
field or name, so this module learns them from two runs.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import Any

from kcm_lite.api._codec.secretvalues import redact, secret_data
from kcm_lite.api._codec.serial import encode
from kcm_lite.api._objects.conditions import is_ready
from kcm_lite.api.core import Node, Pod
from kcm_lite.api.meta import Object
from kcm_lite.api.services import Service
from kcm_lite.controllers.deployment.revisions import LAST_APPLIED
from kcm_lite.sim.checks.endstate import EndState, differences

Snapshot = Sequence[Object]
"""The objects of a cluster after one step of the workload. Step 0 is the operator's startup."""

State = list[tuple[str, dict[str, str]]]
"""The label and the fields of each object. Objects with generated names can share a label."""

Place = tuple[int, str, str]
"""The index of a step, an object's label and a field's path."""

_TIME = re.compile(r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)?")
_NUMBER = re.compile(r"[\d.]+")
_ALWAYS_IGNORED = (
    "status.conditions[*].message",
    "spec.ports[*].nodePort",
    f"metadata.annotations.{LAST_APPLIED}",
)
_METADATA = ("labels", "annotations", "ownerReferences", "deletionTimestamp")


class Baseline:
    """The expected state after each step.

    Args:
        first: The snapshots of a run without faults.
        second: Those of another one, with a different random seed.
        ignore: Patterns for the objects and fields that are not compared.
    """

    def __init__(
        self, first: Sequence[Snapshot], second: Sequence[Snapshot], ignore: Iterable[str]
    ) -> None:
        patterns = (re.escape(p).replace(r"\*", ".*") for p in (*_ALWAYS_IGNORED, *ignore))
        self._ignored = re.compile(rf"({'|'.join(patterns)})($|[./\[])").match
        self._first = first
        names = [{_name(obj) for objects in run for obj in objects} for run in (first, second)]
        self._stable_names = names[0] & names[1]
        generated = defaultdict[str, list[str]](list)
        for name in names[0] ^ names[1]:
            generated[name.partition("/")[0]].append(name)
        # The random parts of a few names can start with the same characters by chance.
        self._prefixes = {
            kind: re.sub(r"[^-./]*$", "", os.path.commonprefix(found))  # noqa: RUF071
            for kind, found in generated.items()
        }
        ours, theirs = (_values([self._state(s) for s in run]) for run in (first, second))
        self._generated = {place[1:] for place in ours if ours[place] != theirs.get(place)}
        # A generated value must still equal its copies, such as the same password a step later.
        originals: dict[tuple[str, ...], Place] = {}
        self._copies: dict[Place, Place] = {}
        for place, values in sorted(ours.items()):
            if values != theirs.get(place, values) and not _NUMBER.fullmatch(values[0]):
                self._copies[place] = originals.setdefault((*values, *theirs[place]), place)

    def generated_fields(self, kinds: Collection[str]) -> list[str]:
        """List the fields whose values differ between the two runs."""
        return sorted(" ".join(key) for key in self._generated if key[0].split("/")[0] in kinds)

    def differences(
        self, run: Sequence[Snapshot], kinds: Collection[str], secrets: Collection[str]
    ) -> list[str]:
        """Describe how the last snapshot of a run differs from the expected state."""
        numbers: dict[str, int] = {}

        def comparable(snapshots: Sequence[Snapshot]) -> EndState:
            states = [self._state(objects, kinds) for objects in snapshots]
            values, step = _values(states), len(states) - 1

            def shown(label: str, path: str, value: str) -> str:
                if (label, path) in self._generated:
                    original = self._copies.get((step, label, path))
                    if original is None or value in values.get(original, [value]):
                        return "<generated>"
                    return f"<differs from {' '.join(original[1:])} after {step_name(original[0])}>"
                in_secret = path.startswith(("data", "stringData", "metadata.annotations"))
                if (in_secret and label.startswith("Secret/")) or redact(value, secrets) != value:
                    return f"<redacted value {numbers.setdefault(value, len(numbers) + 1)}>"
                return value

            objects = [
                (label, tuple(f"{p}={shown(label, p, v)}" for p, v in sorted(fields.items())))
                for label, fields in states[-1]
            ]
            return EndState(tuple(sorted(objects)))

        return differences(comparable(self._first[: len(run)]), comparable(run))

    def _label(self, obj: Object) -> str:
        name, prefix = _name(obj), self._prefixes.get(obj.KIND)
        generated = name not in self._stable_names and prefix and name.startswith(prefix)
        return f"{prefix}*" if generated else name

    def _state(self, objects: Snapshot, kinds: Collection[str] | None = None) -> State:
        """Flatten objects, and replace times and references to generated identities."""
        aliases: dict[str, str] = {}
        for obj in objects:
            label = self._label(obj)
            aliases[obj.metadata.uid] = f"<UID of {label}>"
            if label.endswith("*"):
                aliases[obj.metadata.name] = label.rpartition("/")[2]
            if isinstance(obj, Node):  # placement depends on the order of creation
                aliases[obj.metadata.name] = "<node>"
            if address := _address(obj):
                aliases[address] = f"<IP of {label}>"
        known = "|".join(map(re.escape, sorted(aliases, key=len, reverse=True)))
        reference = re.compile(rf"(?<![a-z0-9])({known})(?![a-z0-9])")
        resolve = partial(reference.sub, lambda match: aliases[match[0]])
        state: State = []
        for obj in objects:
            label = self._label(obj)
            if (kinds is None or obj.KIND in kinds) and not self._ignored(label):
                fields = {
                    resolve(path): _TIME.sub("<time>", resolve(value))
                    for path, value in _flatten(_content(obj), "", obj.metadata.generation)
                    if not self._ignored(path)
                }
                state.append((label, fields))
        return state


def step_name(step: int) -> str:
    """Return how reports refer to a step."""
    return f"step {step}" if step else "startup"


def _name(obj: Object) -> str:
    meta = obj.metadata
    namespace = "" if meta.namespace in ("", "default") else f"{meta.namespace}/"
    return f"{obj.KIND}/{namespace}{f'{meta.generate_name}*' if meta.generate_name else meta.name}"


def _address(obj: Object) -> str:
    """Return the IP address that the cluster has assigned to a pod or a Service, if any."""
    if isinstance(obj, Pod):
        return obj.status.pod_ip
    address = obj.spec.cluster_ip if isinstance(obj, Service) else ""
    return "" if address == "None" else address


def _content(obj: Object) -> dict[str, Any]:
    content = {k: v for k, v in encode(obj).items() if k not in ("apiVersion", "kind")}
    meta = content["metadata"]
    content["metadata"] = {key: meta.get(key) for key in _METADATA}
    content["metadata"]["finalizers"] = ",".join(sorted(obj.metadata.finalizers))
    if isinstance(obj, Pod):
        content["status"] = {"phase": obj.status.phase, "ready": is_ready(obj)}
    elif obj.KIND == "Secret":
        content["data"] = secret_data(obj)
    return content


def _flatten(value: Any, path: str, generation: int) -> Iterator[tuple[str, str]]:
    """Yield the path and value of each field that is not empty, zero or false."""
    if isinstance(value, Mapping):
        for key, inner in value.items():
            if key == "observedGeneration":
                inner = "current" if inner == generation else "outdated"
            yield from _flatten(inner, f"{path}.{key}" if path else key, generation)
    elif isinstance(value, list | tuple):
        # The order of conditions depends on which one was set first.
        types = [item.get("type") if isinstance(item, Mapping) else None for item in value]
        by_type = all(isinstance(t, str) for t in types) and len(set(types)) == len(types)
        for key, item in zip(types if by_type else range(len(value)), value, strict=True):
            yield from _flatten(item, f"{path}[{key}]", generation)
    elif value:
        yield path, "true" if value is True else str(value)


def _values(states: Sequence[State]) -> dict[Place, list[str]]:
    values = defaultdict[Place, list[str]](list)
    for step, state in enumerate(states):
        for label, fields in state:
            for path, value in fields.items():
                values[step, label, path].append(value)
    return {place: sorted(found) for place, found in values.items()}
