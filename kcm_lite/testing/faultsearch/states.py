"""Compare the states of runs, apart from the values that differ between two runs without faults.

`end_state` knows which fields of the built-in kinds are generated. An operator can generate any
field or name, so this module learns them from two runs.
"""

import json
import re
from collections import Counter, defaultdict
from collections.abc import Collection, Mapping, Sequence
from functools import partial
from typing import NamedTuple

from kcm_lite.api.codec.fieldtable import type_of
from kcm_lite.api.core import Node, Pod
from kcm_lite.api.meta import Object
from kcm_lite.api.services import Service
from kcm_lite.testing.faultsearch.differences import Difference, Objects, compare
from kcm_lite.testing.faultsearch.fields import TIME, Ignored, compared_fields, object_name
from kcm_lite.testing.faultsearch.generated import Generated, Place

SETUP = -1
"""The number of the snapshot from before the operator's startup, which is step 0."""

_NODE = "<node>"
_UID = r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}"
_LIKE_JSON = re.compile(r'-?\d+(\.\d+)?|true|false|null|\[]|{}|".*"')


class Snapshot(NamedTuple):
    """The objects of a cluster after one step of the workload.

    Attributes:
        created: The position of each UID's creation in the run's trace.
        deleted: The position at which each UID's deletion began.
    """

    objects: Sequence[Object]
    created: Mapping[str, int]
    deleted: Mapping[str, int]


type Snapshots = Mapping[int, Snapshot]
"""A run's snapshots by step. A step that ends while a cache is still stale has none."""


class _Field(NamedTuple):
    """A field, with aliases in place of generated identities.

    Attributes:
        value: What is compared, unless the field is generated.
        text: The same without quotes, or an empty string for an empty value of any type.
        entry: If a key in the path has an alias, the path up to that key, without the alias.
        group: The same with the alias, which the other entries of that map can share.
    """

    path: str
    value: str
    text: str
    entry: str
    group: str


type State = list[tuple[str, list[_Field]]]
"""The label and the fields of each object. Objects with generated names can share a label."""


class Baseline:
    """The expected state after each step.

    Args:
        first: The snapshots of a run without faults.
        second: Those of another one, with a different random seed.
    """

    def __init__(self, first: Snapshots, second: Snapshots, ignored: Ignored) -> None:
        self._runs, self._ignored = (first, second), ignored
        names = [
            {object_name(obj) for snapshot in run.values() for obj in snapshot.objects}
            for run in self._runs
        ]
        self._stable_names = names[0] & names[1]
        generated = defaultdict[str, list[str]](list)
        for name in names[0] ^ names[1]:
            generated[name.partition("/")[0]].append(name)
        self._prefixes = {kind: _common_prefix(found) for kind, found in generated.items()}
        self._expected = self._states(first)
        self._generated = Generated(_values(self._expected), _values(self._states(second)))

    def generated_fields(self, kinds: Collection[str]) -> list[str]:
        """List the fields whose values differ between the two runs."""
        is_partly_compared = self._generated.is_partly_compared
        return sorted(
            f"{label} {path} (in part)" if is_partly_compared(label, path) else f"{label} {path}"
            for label, path in self._generated.fields
            if _kind(label) in kinds
        )

    def differences(
        self, run: Snapshots, kinds: Collection[str], secrets: set[str]
    ) -> list[Difference]:
        """Describe how the last snapshot of a run differs from the expected state.

        Args:
            secrets: The values to hide. The generated parts of Secrets are added to them.
        """
        step = max(run)
        first = self._runs[0][step]
        moved = self._has_another_placement(first, run[step])

        def comparable(states: Mapping[int, State]) -> Objects:
            texts, passwords = self._generated.describe(_values(states))
            secrets.update(passwords)
            objects = []
            for label, fields in states[step]:
                if _kind(label) in kinds:
                    described = [
                        f._replace(value=texts.get((Place(step, label, f.path), f.text), f.value))
                        for f in fields
                        if not (moved and _NODE in f.path)
                    ]
                    objects.append((label, _numbered(described)))
            return objects

        expected, actual = comparable(self._expected), comparable(self._states(run, kinds))
        found = compare(expected, actual, self._generated.fields, secrets)
        return self._replacements(run, kinds) + found

    def _replacements(self, run: Snapshots, kinds: Collection[str]) -> list[Difference]:
        """Find the objects that keep their UIDs across the last step only without faults."""
        *_, previous, step = sorted(run)
        first, second = (self._survivors(each[previous], each[step]) for each in self._runs)
        before, after = run[previous], run[step]
        lost = (first & second) - self._survivors(before, after)
        # An operator that creates a duplicate may choose to delete the original instead.
        last_created = {
            self._label(obj): after.created.get(obj.metadata.uid, -1)
            for obj in sorted(after.objects, key=lambda o: after.created.get(o.metadata.uid, -1))
        }
        replaced = {
            label
            for obj in before.objects
            if lost[label := self._label(obj)] and obj.metadata.uid in after.deleted
            if after.deleted[obj.metadata.uid] < last_created.get(label, -1)
        }
        return [
            Difference(label, "was deleted and created again")
            for label in sorted(replaced)
            if _kind(label) in kinds and label not in self._ignored
        ]

    def _survivors(self, before: Snapshot, after: Snapshot) -> Counter[str]:
        uids = {obj.metadata.uid for obj in after.objects}
        return Counter(self._label(obj) for obj in before.objects if obj.metadata.uid in uids)

    def _has_another_placement(self, expected: Snapshot, actual: Snapshot) -> bool:
        """Return whether the same pods share nodes in a way that no renaming of nodes explains."""

        def groups(snapshot: Snapshot) -> list[list[str]]:
            by_node = defaultdict[str, list[str]](list)
            for pod in snapshot.objects:
                if isinstance(pod, Pod):
                    by_node[pod.spec.node_name].append(self._label(pod))
            return sorted(map(sorted, by_node.values()))

        both = groups(expected), groups(actual)
        pods = [sorted(label for group in each for label in group) for each in both]
        return pods[0] == pods[1] and both[0] != both[1]

    def _label(self, obj: Object) -> str:
        name, prefix = object_name(obj), self._prefixes.get(obj.KIND)
        generated = name not in self._stable_names and prefix and name.startswith(prefix)
        return f"{prefix}*" if generated else name

    def _states(self, run: Snapshots, kinds: Collection[str] | None = None) -> dict[int, State]:
        # A password can come from an object that is not compared.
        sources = set() if kinds is None else {_kind(label) for label, _ in self._generated.fields}
        needed = None if kinds is None else {*kinds, *sources}
        return {step: self._state(run[step], needed) for step in run if step != SETUP}

    def _state(self, snapshot: Snapshot, kinds: Collection[str] | None) -> State:
        """Flatten objects, and replace times and references to generated identities."""
        objects = snapshot.objects
        aliases: dict[str, str] = {}
        for obj in objects:
            label = self._label(obj)
            aliases[obj.metadata.uid] = f"<UID of {label}>"
            if label.endswith("*"):
                aliases[obj.metadata.name] = label.rpartition("/")[2]
            if isinstance(obj, Node):  # placement depends on the order of creation
                aliases[obj.metadata.name] = _NODE
            if address := _address(obj):
                aliases[address] = f"<IP of {label}>"
        aliases.pop("", None)  # the entries of a fake have no UIDs
        known = "|".join(map(re.escape, sorted(aliases, key=len, reverse=True)))
        reference = re.compile(rf"(?<![a-z0-9])({known}|{_UID})(?![a-z0-9])")
        resolve = partial(reference.sub, lambda match: aliases.get(match[0], match[0]))
        # `Generated` learns such a UID in a value, but a key must be the same in all runs.
        key_aliases = dict.fromkeys(snapshot.deleted, "<UID of a deleted object>") | aliases
        resolve_keys = partial(reference.sub, lambda match: key_aliases.get(match[0], match[0]))

        def fields(obj: Object) -> list[_Field]:
            found, ignored, is_typed = [], self._ignored, type_of(obj.API_VERSION, obj.KIND)
            for path, value in compared_fields(obj):
                if path in ignored or (value in ({}, [], ()) and ignored.has_field_in(path)):
                    continue
                entry = path[: key.end()] if (key := reference.search(path)) else ""
                is_string = isinstance(value, str)
                text = TIME.sub("<time>", resolve(value if is_string else json.dumps(value)))
                # Only a field without a fixed type can be either "1" or 1.
                is_ambiguous = text in ("", '""') or (not is_typed and _LIKE_JSON.fullmatch(text))
                shown = f'"{text}"' if is_string and is_ambiguous else text
                found.append(
                    _Field(
                        resolve_keys(path), shown, text if value else "", entry, resolve_keys(entry)
                    )
                )
            return found

        return [
            (label, fields(obj))
            for obj in objects
            if kinds is None or obj.KIND in kinds
            if (label := self._label(obj)) not in self._ignored
        ]


def _kind(label: str) -> str:
    return label.partition("/")[0]


def _common_prefix(names: Sequence[str]) -> str:
    """Return the whole parts that the names share. Random parts can start alike by chance."""
    prefix = ""
    for part in re.findall(r"[^-./]*[-./]", names[0]):
        if not all(name.startswith(prefix + part) for name in names):
            break
        prefix += part
    return prefix


def _address(obj: Object) -> str:
    """Return the IP address that the cluster has assigned to a pod or a Service, if any."""
    if isinstance(obj, Pod):
        return obj.status.pod_ip
    address = obj.spec.cluster_ip if isinstance(obj, Service) else ""
    return "" if address == "None" else address


def _numbered(fields: Sequence[_Field]) -> dict[str, str]:
    """Give each field its own path, by numbering the entries of a map that share an alias.

    The numbers follow the entries' contents, so it does not matter which node has which entry.
    """
    entries = defaultdict[tuple[str, str], list[tuple[str, str]]](list)
    for field in fields:
        entries[field.group, field.entry].append((field.path, field.value))
    numbers, numbered = Counter[str](), dict[str, str]()
    for group, content in sorted((group, sorted(found)) for (group, _), found in entries.items()):
        numbers[group] += 1
        suffix = f"#{numbers[group]}" if numbers[group] > 1 else ""
        repeats = Counter[str]()  # the entry can contain another such map
        for path, value in content:
            repeats[path] += 1
            inner = f"#{repeats[path]}" if repeats[path] > 1 else ""
            numbered[f"{group}{suffix}{path.removeprefix(group)}{inner}"] = value
    return numbered


def _values(states: Mapping[int, State]) -> dict[Place, list[str]]:
    values = defaultdict[Place, list[str]](list)
    for step, state in states.items():
        for label, fields in state:
            for field in fields:
                if field.text:  # an empty password is not just another password
                    values[Place(step, label, field.path)].append(field.text)
    return dict(values)
