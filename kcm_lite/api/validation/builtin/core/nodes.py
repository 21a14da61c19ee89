"""Nodes. See: kubernetes ``pkg/apis/core/validation``."""

from collections.abc import Sequence

from kcm_lite.api.core import Node, Taint
from kcm_lite.api.kinds import defaults
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.scheme import Rules
from kcm_lite.api.validation.builtin.core.placement import TAINT_EFFECTS
from kcm_lite.api.validation.builtin.core.podspecdiff import show_internal
from kcm_lite.api.validation.builtin.core.resources import validate_amount
from kcm_lite.api.validation.builtin.formats import indexed, validate_network
from kcm_lite.api.validation.builtin.notation import QUALIFIED, Errors
from kcm_lite.api.validation.content import is_label_value
from kcm_lite.api.validation.field import Causes, duplicate, each, forbidden, invalid, one_of
from kcm_lite.api.validation.meta import validate_meta_update


def check_node(node: Node) -> Causes:
    """Check the spec and the status of a new node."""
    causes = [*_validate_taints(node.spec.taints), *_validate_node_resources(node)]
    return causes + _validate_pod_cidrs(pod_cidrs(node))


def pod_cidrs(node: Node) -> Sequence[str]:
    """Return a node's pod address ranges. If the two fields disagree, ``podCIDR`` counts."""
    first, every = node.spec.extra.get("podCIDR"), node.spec.extra.get("podCIDRs") or ()
    return (first,) if first and first not in every[:1] else tuple(every)


def _validate_pod_cidrs(cidrs: Sequence[str]) -> Causes:
    causes = each(cidrs, validate_network, "spec.podCIDRs")
    if len(cidrs) > len({":" in cidr for cidr in cidrs}):
        detail = "may specify no more than one CIDR for each IP family"
        causes.append(invalid("spec.podCIDRs", cidrs, detail))
    return causes


def validate_node_update(new: Node, old: Node) -> Causes:
    """Check an update of a node or of its status."""
    causes = validate_meta_update(new.metadata, old.metadata)
    causes += _validate_node_resources(new)
    if new.spec is not old.spec and (cidrs := pod_cidrs(new)) != (before := pod_cidrs(old)):
        causes += _validate_pod_cidrs(cidrs)
        if before:
            detail = 'node updates may not change podCIDR except from "" to valid'
            causes.append(forbidden("spec.podCIDRs", detail))
    provider = old.spec.extra.get("providerID")
    if provider and new.spec.extra.get("providerID") != provider:
        detail = 'node updates may not change providerID except from "" to valid'
        causes.append(forbidden("spec.providerID", detail))
    return [*causes, *_validate_taints(new.spec.taints)]


def _validate_node_resources(node: Node) -> Errors:
    for field in ("capacity", "allocatable"):
        for name, amount in sorted(getattr(node.status, field).items()):
            yield from validate_amount(name, parse_quantity(amount), f"status.{field}.{name}")


def _validate_taints(taints: tuple[Taint, ...]) -> Errors:
    pairs: set[tuple[str, str]] = set()
    for taint, path in indexed(taints, "metadata.taints"):  # upstream's path, not spec.taints
        yield from QUALIFIED(taint.key, f"{path}.key")
        if messages := is_label_value(taint.value):
            yield invalid(f"{path}.value", taint.value, ";".join(messages))
        yield from one_of(taint.effect, TAINT_EFFECTS, f"{path}.effect")
        if (taint.key, taint.effect) in pairs:
            detail = "taints must be unique by key and effect pair"
            yield duplicate(path, show_internal(taint, "Taint"), detail)
        pairs.add((taint.key, taint.effect))


NODE = Rules[Node](
    default=defaults.default_node,
    prepare_for_create=lambda node: node,  # a kubelet registers its node with the status filled in
    check=check_node,
    validate_update=validate_node_update,
)
