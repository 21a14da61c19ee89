"""Pod topology spread: evaluate ``topologySpreadConstraints``.

A domain is a set of nodes with the same value for the ``topologyKey`` label. After a pod is placed,
its domain can have at most ``maxSkew`` more matching pods than the least populated domain.
With ``ScheduleAnyway``, a constraint only affects the scores of nodes.
See: the scheduler's plugin ``PodTopologySpread``.
"""

from collections.abc import Iterable

import msgspec

from kcm_lite.api.core import Pod, PodSpec, Taint
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.api.scheduling.interpodaffinity import (
    LabelPairs,
    own_labels,
    selector_with_own_labels,
)
from kcm_lite.api.scheduling.nodeaffinity import matches_node
from kcm_lite.api.scheduling.taints import untolerated
from kcm_lite.api.selectors import Labels, Selector


class Spread(msgspec.Struct, frozen=True, cache_hash=True):
    """A topology spread constraint.

    Attributes:
        topology_key: The node label whose values define the domains.
        selector: Selects the pods to count, within the incoming pod's namespace.
        max_skew: The maximum difference between a domain's pod count and the global minimum.
        min_domains: If there are fewer domains than this, the global minimum is treated as 0.
        by_affinity: Include only nodes that match the pod's node selector and node affinity.
        by_taints: Include only nodes whose taints the pod tolerates.
    """

    topology_key: str
    selector: Selector
    max_skew: int
    min_domains: int = 1
    by_affinity: bool = True
    by_taints: bool = False

    def counts(self, pod: Pod, namespace: str) -> bool:
        """Return whether an existing pod counts toward the skew. Terminating pods do not."""
        meta = pod.metadata
        return (
            meta.deletion_timestamp is None
            and meta.namespace == namespace
            and not self.selector.empty
            and self.selector.matches(meta.labels)
        )

    def includes(self, spec: PodSpec, name: str, labels: Labels, taints: Iterable[Taint]) -> bool:
        """Return whether a node is included when calculating the skew for this pod spec."""
        if self.by_affinity and not matches_node(spec, name, labels):
            return False
        return not self.by_taints or untolerated(taints, spec.tolerations) is None

    def allows(self, here: int, least: int, domains: int, own: bool) -> bool:
        """Return whether placing the pod in a domain would satisfy ``maxSkew``.

        Args:
            here: The number of matching pods in the domain.
            least: The smallest number of matching pods in any domain.
            domains: The number of domains.
            own: Whether the incoming pod matches the selector.
        """
        if domains < self.min_domains:
            least = 0
        return here + own - least <= self.max_skew


def spreads(pod: Pod) -> tuple[Spread, ...]:
    """Return a pod's hard topology spread constraints."""
    return spread_constraints(pod, "DoNotSchedule")


def spread_constraints(pod: Pod, when_unsatisfiable: str) -> tuple[Spread, ...]:
    if "topologySpreadConstraints" not in pod.spec.extra:
        return ()
    return _spreads(pod.spec, own_labels(pod), when_unsatisfiable)


@by_identity
def _spreads(spec: PodSpec, labels: LabelPairs, when: str) -> tuple[Spread, ...]:
    return tuple(
        Spread(
            raw.get("topologyKey", ""),
            selector_with_own_labels(
                raw.get("labelSelector"), dict(labels), same=raw.get("matchLabelKeys") or ()
            ),
            raw.get("maxSkew") or 1,
            raw.get("minDomains") or 1,
            raw.get("nodeAffinityPolicy", "Honor") != "Ignore",
            raw.get("nodeTaintsPolicy", "Ignore") == "Honor",
        )
        for raw in spec.extra["topologySpreadConstraints"] or ()
        if raw.get("whenUnsatisfiable") == when
    )
