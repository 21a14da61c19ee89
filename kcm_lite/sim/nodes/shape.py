"""The resources, labels and taints of simulated nodes."""

from collections.abc import Mapping
from typing import Any

from kcm_lite.api.core import Taint
from kcm_lite.api.meta import Struct
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.validation.content import is_label_value, is_qualified_name
from kcm_lite.sim.input.check import Problem, choice, list_of, mapping, record, show, string

CAPACITY: Mapping[str, str | int | float] = {
    "cpu": "64",
    "memory": "256Gi",
    "ephemeral-storage": "1Ti",
    "pods": "1M",
}
"""The default node capacity, which is large enough not to limit a typical workload."""

TAINT = {
    "key": string,
    "value": string,
    "effect": choice("NoSchedule", "PreferNoSchedule", "NoExecute"),
}


class NodeShape(Struct, frozen=True, kw_only=True):
    """Node settings that extend or override the defaults.

    Attributes:
        allocatable: The allocatable quantity of each resource.
        labels: The values of each label, assigned to nodes round-robin. None omits the label.
        taints: The taints on every node.
    """

    allocatable: Mapping[str, str | int | float] = {}
    labels: Mapping[str, tuple[str | None, ...]] = {}
    taints: tuple[Taint, ...] = ()

    def capacity(self) -> Mapping[str, str | int | float]:
        """Return a node's resources, including the defaults."""
        return {**CAPACITY, **self.allocatable} if self.allocatable else CAPACITY

    def labels_of(self, number: int) -> dict[str, str]:
        """Return the labels for the node with the given number. Nodes are numbered from 1."""
        own = {key: values[(number - 1) % len(values)] for key, values in self.labels.items()}
        return {key: value for key, value in own.items() if value is not None}


PLAIN = NodeShape()


def parse_amount(text: str | int | float) -> str:
    """Return a resource quantity in canonical form.

    Raises:
        ValueError: The quantity is invalid or negative.
    """
    want = f'got "{text}", want a quantity such as 4, 500m or 8Gi'
    try:
        amount = parse_quantity(text)
    except ValueError:
        raise ValueError(want) from None
    if amount.nanos < 0:
        raise ValueError(want)
    return str(amount)


def parse_label(text: str) -> tuple[str, tuple[str, ...]]:
    """Parse ``key=value``, or ``key=a,b,c`` to assign the values round-robin.

    Raises:
        ValueError: The label key or a value is invalid.
    """
    key, sign, value = text.partition("=")
    values = tuple(value.split(","))
    wrong = [*is_qualified_name(key), *(e for v in values for e in is_label_value(v))]
    if not sign or wrong:
        why = f": {wrong[0]}" if sign else ""
        raise ValueError(f'got "{text}", want KEY=VALUE or KEY=VALUE,VALUE,...{why}')
    return key, values


def amounts(value: Any, path: str, problems: list[Problem]) -> dict[str, str]:
    """Parse a mapping from resource names to quantities."""
    out = {}
    for name, amount in mapping(value, path, problems).items():
        try:
            out[name] = parse_amount(amount if isinstance(amount, int | float) else str(amount))
        except ValueError as error:
            problems.append(Problem(f"{path}.{name}", str(error)))
    return out


_FIELDS = {
    "allocatable": amounts,
    "labels": mapping,
    "taints": list_of(record(TAINT, required=("key", "effect"))),
}


def check_shape(value: Any, path: str, problems: list[Problem]) -> NodeShape:
    """Parse a scenario's ``node`` key: ``allocatable``, ``labels`` and ``taints``."""
    raw = record(_FIELDS)(value if value is not None else {}, path, problems)
    labels = {}
    for key, given in (raw.get("labels") or {}).items():
        values = given if isinstance(given, list) else [given]
        if not values or not all(isinstance(v, str) for v in values):
            text = f"got {show(given)}, want a string or a non-empty list of strings"
            problems.append(Problem(f"{path}.labels.{key}", text))
            continue
        try:
            labels[key] = parse_label(f"{key}={','.join(values)}")[1]
        except ValueError as error:
            problems.append(Problem(f"{path}.labels.{key}", str(error)))
    taints = tuple(Taint(**taint) for taint in raw.get("taints") or ())
    return NodeShape(allocatable=raw.get("allocatable", {}), labels=labels, taints=taints)
