"""Match ``nodeSelector`` and node affinity against node labels and names.

An invalid term matches no nodes.
See: k8s.io/component-helpers ``scheduling/corev1/nodeaffinity``.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from kcm_lite.api.core import PodSpec
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.api.selectors import (
    DOES_NOT_EXIST,
    EXISTS,
    GREATER_THAN,
    IN,
    LESS_THAN,
    NOT_IN,
    Labels,
    Requirement,
    Selector,
    SelectorError,
    new_requirement,
)

NODE_NAME = "metadata.name"
"""The only node field that ``matchFields`` supports."""

OPERATORS = {
    "In": IN,
    "NotIn": NOT_IN,
    "Exists": EXISTS,
    "DoesNotExist": DOES_NOT_EXIST,
    "Gt": GREATER_THAN,
    "Lt": LESS_THAN,
}


class Term(NamedTuple):
    """A node selector term. A node must satisfy both its label and name requirements.

    Attributes:
        labels: The selector for the node's labels.
        name_is: The node's name must equal every entry.
        name_is_not: The node's name must not equal any entry.
    """

    labels: Selector
    name_is: tuple[str, ...] = ()
    name_is_not: tuple[str, ...] = ()


class NodeDemands(NamedTuple):
    """A pod's node selection requirements.

    Attributes:
        selector: The ``nodeSelector`` labels, all of which must match.
        terms: The node affinity terms, at least one of which must match. None means no affinity.
    """

    selector: Mapping[str, str]
    terms: tuple[Term, ...] | None


@by_identity
def node_demands(spec: PodSpec) -> NodeDemands | None:
    """Return a pod's node selection requirements, or None if it has none."""
    if (terms := _required_terms(spec)) is None:
        return NodeDemands(spec.node_selector, None) if spec.node_selector else None
    return NodeDemands(spec.node_selector, tuple(filter(None, map(parse_term, terms))))


def matches_node(spec: PodSpec, name: str, labels: Labels) -> bool:
    """Return whether a node satisfies a pod's ``nodeSelector`` and required node affinity."""
    demands = node_demands(spec)
    return demands is None or meets(demands, name, labels)


def meets(demands: NodeDemands, name: str, labels: Labels) -> bool:
    """Return whether a node satisfies the given node selection requirements."""
    if any(labels.get(key) != value for key, value in demands.selector.items()):
        return False
    return demands.terms is None or any(term_matches(term, name, labels) for term in demands.terms)


def preferred_weight(spec: PodSpec, name: str, labels: Labels) -> int:
    """Return the total weight of the preferred node affinity terms that a node matches."""
    return sum(weight for term, weight in _preferred(spec) if term_matches(term, name, labels))


@by_identity
def _preferred(spec: PodSpec) -> tuple[tuple[Term, int], ...]:
    affinity = (spec.affinity or {}).get("nodeAffinity") or {}
    return tuple(
        (term, raw.get("weight") or 0)
        for raw in affinity.get("preferredDuringSchedulingIgnoredDuringExecution") or ()
        if (term := parse_term(raw.get("preference") or {})) is not None
    )


def term_matches(term: Term, name: str, labels: Labels) -> bool:
    return (
        term.labels.matches(labels)
        and all(name == required for required in term.name_is)
        and name not in term.name_is_not
    )


@by_identity
def named_nodes(spec: PodSpec) -> tuple[str, ...] | None:
    """Return the node names that a pod's affinity restricts it to, or None if unrestricted.

    An empty tuple means that the requirements conflict, so no node can match.
    """
    names: dict[str, None] = {}
    terms = _required_terms(spec) or ()
    for term in terms:
        given = [
            list(field.get("values") or ())
            for field in term.get("matchFields") or ()
            if field.get("key") == NODE_NAME and field.get("operator") == "In"
        ]
        if not given:
            return None
        names |= dict.fromkeys(n for n in given[0] if all(n in other for other in given[1:]))
    return tuple(names) if terms else None


def label_demands(spec: PodSpec) -> Iterator[tuple[str, str, tuple[str, ...]]]:
    """Yield (key, operator, values) for each label requirement, with the API's operator names."""
    for key, value in spec.node_selector.items():
        yield key, "In", (value,)
    for term in _required_terms(spec) or ():
        for raw in term.get("matchExpressions") or ():
            yield raw.get("key", ""), raw.get("operator", ""), tuple(raw.get("values") or ())


def _required_terms(spec: PodSpec) -> Sequence[Mapping[str, Any]] | None:
    """Return the terms of a pod's required node affinity, or None if it has no such affinity."""
    affinity = (spec.affinity or {}).get("nodeAffinity") or {}
    required = affinity.get("requiredDuringSchedulingIgnoredDuringExecution")
    return None if required is None else required.get("nodeSelectorTerms") or ()


def parse_term(raw: Mapping[str, Any]) -> Term | None:
    """Parse a term. Return None for an empty or invalid term, which matches no nodes."""
    expressions, fields = raw.get("matchExpressions") or (), raw.get("matchFields") or ()
    if not expressions and not fields:
        return None
    try:
        labels = Selector(tuple(requirement(e) for e in expressions))
    except SelectorError:
        return None
    name_is: list[str] = []
    name_is_not: list[str] = []
    for field in fields:
        operator, values = field.get("operator"), list(field.get("values") or ())
        if operator not in ("In", "NotIn") or len(values) != 1:
            return None
        if field.get("key") == NODE_NAME:
            (name_is if operator == "In" else name_is_not).append(values[0])
        elif operator == "In":  # an unknown field is empty, so In never matches
            return None
    return Term(labels, tuple(name_is), tuple(name_is_not))


def requirement(raw: Mapping[str, Any]) -> Requirement:
    """Parse a node label requirement.

    Raises:
        SelectorError: The requirement is invalid.
    """
    operator = OPERATORS.get(raw.get("operator", ""))
    values = tuple(raw.get("values") or ())
    if operator is None:
        raise SelectorError(f"unknown operator {raw.get('operator')}")
    if operator in (GREATER_THAN, LESS_THAN) and len(values) != 1:
        raise SelectorError("for 'Gt', 'Lt' operators, exactly one value is required")
    return new_requirement(raw.get("key", ""), operator, values)
