"""Inter-pod affinity and anti-affinity.

Two pods are co-located if their nodes have the same value for the ``topologyKey`` label.
See: the scheduler's plugin ``InterPodAffinity``.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

import msgspec

from kcm_lite.api.codec.serial import DecodeError, convert
from kcm_lite.api.core import Pod, PodSpec
from kcm_lite.api.meta import LabelSelector, LabelSelectorRequirement, replace
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.api.selectors import (
    NOTHING,
    Labels,
    Selector,
    SelectorError,
    label_selector_as_selector,
)


class PodTerm(msgspec.Struct, frozen=True, cache_hash=True):
    """A pod affinity term: a set of pods and the topology that defines co-location.

    Attributes:
        topology_key: The node label that defines topology domains.
        selector: Selects pods by label.
        namespaces: The names of the namespaces to search.
        namespace_selector: Selects additional namespaces by label.
    """

    topology_key: str
    selector: Selector
    namespaces: tuple[str, ...]
    namespace_selector: Selector

    def matches(self, pod: Pod, namespace_labels: Labels) -> bool:
        """Return whether this term selects a pod, given the labels of the pod's namespace."""
        meta = pod.metadata
        if meta.namespace in self.namespaces or self.namespace_selector.matches(namespace_labels):
            return self.selector.matches(meta.labels)
        return False


class PodTerms(msgspec.Struct, frozen=True, cache_hash=True):
    """A pod's required affinity (``near``) and anti-affinity (``apart``) terms. All must hold."""

    near: tuple[PodTerm, ...]
    apart: tuple[PodTerm, ...]


NO_TERMS = PodTerms((), ())

type LabelPairs = tuple[tuple[str, str], ...]

type _WeightedTerms = tuple[tuple[PodTerm, int], ...]
"""Preferred terms and their weights. Anti-affinity terms have negative weights."""


def pod_terms(pod: Pod) -> PodTerms:
    """Return a pod's required affinity and anti-affinity terms."""
    if not pod.spec.affinity:
        return NO_TERMS
    required, _ = _terms(pod.spec, pod.metadata.namespace, own_labels(pod))
    return required


def preferred_terms(pod: Pod) -> _WeightedTerms:
    """Return a pod's preferred affinity and anti-affinity terms."""
    if not pod.spec.affinity:
        return ()
    _, preferred = _terms(pod.spec, pod.metadata.namespace, own_labels(pod))
    return preferred


def own_labels(pod: Pod) -> LabelPairs:
    """Return the labels that a pod's affinity terms and spread constraints refer to by key."""
    labels = pod.metadata.labels
    return tuple((key, labels[key]) for key in _label_keys(pod.spec) if key in labels)


@by_identity
def _terms(spec: PodSpec, namespace: str, labels: LabelPairs) -> tuple[PodTerms, _WeightedTerms]:
    near: list[PodTerm] = []
    apart: list[PodTerm] = []
    preferred = []
    for raw, is_anti, weight in raw_terms(spec):
        term = _term(raw, namespace, dict(labels))
        if weight is None:
            (apart if is_anti else near).append(term)
        else:
            preferred.append((term, -weight if is_anti else weight))
    required = PodTerms(tuple(near), tuple(apart)) if near or apart else NO_TERMS
    return required, tuple(preferred)


def raw_terms(spec: PodSpec) -> Iterator[tuple[Mapping[str, Any], bool, int | None]]:
    """Yield each term, whether it is for anti-affinity, and its weight if it is only preferred."""
    for kind, is_anti in (("podAffinity", False), ("podAntiAffinity", True)):
        affinity = (spec.affinity or {}).get(kind) or {}
        for raw in affinity.get("requiredDuringSchedulingIgnoredDuringExecution") or ():
            yield raw, is_anti, None
        for raw in affinity.get("preferredDuringSchedulingIgnoredDuringExecution") or ():
            yield raw.get("podAffinityTerm") or {}, is_anti, raw.get("weight") or 0


@by_identity
def _label_keys(spec: PodSpec) -> tuple[str, ...]:
    keys: list[str] = []
    for raw, _, _ in raw_terms(spec):
        keys += [*(raw.get("matchLabelKeys") or ()), *(raw.get("mismatchLabelKeys") or ())]
    for raw in spec.extra.get("topologySpreadConstraints") or ():
        keys += raw.get("matchLabelKeys") or ()
    return tuple(keys)


def _term(raw: Mapping[str, Any], namespace: str, own: Labels) -> PodTerm:
    namespaces, selector = tuple(raw.get("namespaces") or ()), raw.get("namespaceSelector")
    if not namespaces and selector is None:
        namespaces = (namespace,)
    same, other = raw.get("matchLabelKeys") or (), raw.get("mismatchLabelKeys") or ()
    pods = selector_with_own_labels(raw.get("labelSelector"), own, same=same, other=other)
    key = raw.get("topologyKey", "")
    return PodTerm(key, pods, namespaces, selector_with_own_labels(selector, own))


def selector_with_own_labels(
    raw: Any, own: Labels, *, same: Iterable[str] = (), other: Iterable[str] = ()
) -> Selector:
    """Compile a selector, adding requirements based on the incoming pod's own labels.

    Args:
        raw: The label selector from the manifest. None matches nothing.
        own: The incoming pod's labels.
        same: Label keys whose values must match the pod's. Keys that the pod lacks are ignored.
        other: Label keys whose values must differ from the pod's.
    """
    if raw is None:
        return NOTHING
    added = tuple(
        LabelSelectorRequirement(key=key, operator=operator, values=(own[key],))
        for keys, operator in ((same, "In"), (other, "NotIn"))
        for key in keys
        if key in own
    )
    try:
        selector = convert(raw, LabelSelector)
        if added:
            expressions = (*selector.match_expressions, *added)
            selector = replace(selector, match_expressions=expressions)
        return label_selector_as_selector(selector)
    except DecodeError, SelectorError:  # an invalid selector matches nothing
        return NOTHING
