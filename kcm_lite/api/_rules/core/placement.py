"""Validate affinities, topology spread constraints and tolerations.

See: kubernetes ``pkg/apis/core/validation``.
"""

from __future__ import annotations

from collections.abc import Sequence

from kcm_lite.api._codec.serial import convert
from kcm_lite.api._rules.formats import validate_enum, validate_format
from kcm_lite.api._rules.notation import QUALIFIED, Raw, Rule, never, when
from kcm_lite.api.core import Toleration
from kcm_lite.api.meta import LabelSelector, LabelSelectorRequirement
from kcm_lite.api.validation.content import is_dns1123_label, is_label_value, is_qualified_name
from kcm_lite.api.validation.field import (
    Causes,
    duplicate,
    each,
    invalid,
    not_supported,
    one_of,
    required,
)
from kcm_lite.api.validation.meta import validate_label_selector, validate_requirement

TAINT_EFFECTS = ("NoSchedule", "PreferNoSchedule", "NoExecute")

REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"
UNSATISFIABLE = ("DoNotSchedule", "ScheduleAnyway")
INCLUSION = ("Honor", "Ignore")


def validate_affinity(affinity: Raw, path: str) -> Causes:
    """Check a pod's node affinity, pod affinity and pod anti-affinity."""
    causes = _validate_node_affinity(affinity.get("nodeAffinity") or {}, f"{path}.nodeAffinity")
    for kind in ("podAffinity", "podAntiAffinity"):
        terms = affinity.get(kind) or {}
        causes += each(terms.get(REQUIRED) or (), _validate_pod_term, f"{path}.{kind}.{REQUIRED}")
        for i, weighted in enumerate(terms.get(PREFERRED) or ()):
            at = f"{path}.{kind}.{PREFERRED}[{i}]"
            causes += _validate_weight(weighted, at)
            causes += _validate_pod_term(
                weighted.get("podAffinityTerm") or {}, at + ".podAffinityTerm"
            )
    return causes


def _validate_weight(weighted: Raw, path: str) -> Causes:
    weight = weighted.get("weight") or 0
    if 1 <= weight <= 100:
        return []
    return [invalid(f"{path}.weight", weight, "must be in the range 1-100")]


def _validate_node_affinity(affinity: Raw, path: str) -> Causes:
    causes: Causes = []
    if (selector := affinity.get(REQUIRED)) is not None:
        causes += validate_node_selector(selector, f"{path}.{REQUIRED}")
    for i, preferred in enumerate(affinity.get(PREFERRED) or ()):
        at = f"{path}.{PREFERRED}[{i}]"
        causes += _validate_weight(preferred, at)
        found = _validate_node_term(preferred.get("preference") or {}, f"{at}.preference")
        causes += [cause for cause in found if ".values[" not in cause.field]  # may be any string
    return causes


def validate_node_selector(selector: Raw, path: str) -> Causes:
    """Check the required node affinity of a pod or a PersistentVolume."""
    if not (terms := selector.get("nodeSelectorTerms")):
        return [required(f"{path}.nodeSelectorTerms", "must have at least one node selector term")]
    return each(terms, _validate_node_term, f"{path}.nodeSelectorTerms")


def _validate_node_term(term: Raw, path: str) -> Causes:
    """Check a node selector term."""
    expressions = term.get("matchExpressions") or ()
    causes = each(expressions, _validate_expression, f"{path}.matchExpressions")
    for i, field in enumerate(term.get("matchFields") or ()):
        if field.get("key") != "metadata.name":
            where, key = f"{path}.matchFields[{i}].key", field.get("key") or ""
            causes.append(invalid(where, key, "not a valid field selector key"))
        if (operator := field.get("operator") or "") not in ("In", "NotIn"):
            where = f"{path}.matchFields[{i}].operator"
            causes.append(invalid(where, operator, "not a valid selector operator"))
        elif len(field.get("values") or ()) != 1:
            detail = (
                "must be only one value when `operator` is 'In' or 'NotIn' for node field selector"
            )
            causes.append(required(f"{path}.matchFields[{i}].values", detail))
    return causes


def _validate_expression(raw: Raw, path: str) -> Causes:
    """Check a node selector requirement, which also allows the numeric operators Gt and Lt."""
    if raw.get("operator") not in ("Gt", "Lt"):
        return validate_requirement(convert(raw, LabelSelectorRequirement), path)
    key, causes = raw.get("key") or "", Causes()
    if len(raw.get("values") or ()) != 1:
        detail = "must be specified single value when `operator` is 'Lt' or 'Gt'"
        causes.append(required(f"{path}.values", detail))
    return causes + validate_format(key, is_qualified_name, f"{path}.key")


def _validate_pod_term(term: Raw, path: str) -> Causes:
    causes: Causes = []
    for field in ("labelSelector", "namespaceSelector"):
        if term.get(field) is not None:
            selector = convert(term[field], LabelSelector)
            causes += validate_label_selector(selector, f"{path}.{field}")
    for name in term.get("namespaces") or ():
        causes += validate_format(name, is_dns1123_label, f"{path}.namespace")
    key = term.get("topologyKey") or ""
    if not key:
        causes.append(required(f"{path}.topologyKey", "can not be empty"))
    return causes + validate_format(key, is_qualified_name, f"{path}.topologyKey")


def validate_spread(constraints: Sequence[Raw], path: str) -> Causes:
    """Check topology spread constraints.

    Each pair of ``topologyKey`` and ``whenUnsatisfiable`` must be unique.
    """
    causes: Causes = []
    kinds = [(c.get("topologyKey") or "", c.get("whenUnsatisfiable") or "") for c in constraints]
    for i, (constraint, (key, action)) in enumerate(zip(constraints, kinds, strict=True)):
        at, skew = f"{path}[{i}]", constraint.get("maxSkew") or 0
        if skew <= 0:
            causes.append(invalid(f"{at}.maxSkew", skew, "must be greater than zero"))
        if not key:
            causes.append(required(f"{at}.topologyKey", "can not be empty"))
        causes += validate_enum(action, UNSATISFIABLE, f"{at}.whenUnsatisfiable")
        causes += _validate_spread_options(constraint, at, action)
        for j, label in enumerate(constraint.get("matchLabelKeys") or ()):
            causes += validate_format(label, is_qualified_name, f"{at}.matchLabelKeys[{j}]")
        if (key, action) in kinds[i + 1 :]:
            where = f"{at}.{{topologyKey, whenUnsatisfiable}}"
            causes.append(duplicate(where, f"{{{key}, {action}}}"))
        if constraint.get("labelSelector") is not None:
            selector = convert(constraint["labelSelector"], LabelSelector)
            causes += validate_label_selector(selector, f"{at}.labelSelector")
    return causes


def _validate_spread_options(constraint: Raw, path: str, action: str) -> Causes:
    """Check ``minDomains`` and the node inclusion policies."""
    causes: Causes = []
    if (minimum := constraint.get("minDomains")) is not None:
        if minimum <= 0:
            causes.append(invalid(f"{path}.minDomains", minimum, "must be greater than zero"))
        if action != "DoNotSchedule":
            detail = f"can only use minDomains if whenUnsatisfiable=DoNotSchedule, not {action}"
            causes.append(invalid(f"{path}.minDomains", minimum, detail))
    for field in ("nodeAffinityPolicy", "nodeTaintsPolicy"):
        causes += validate_enum(constraint.get(field), INCLUSION, f"{path}.{field}")
    return causes


_NO_SELECTOR = never("must not be specified when labelSelector is not set")
LABEL_KEYS = when(
    lambda term: "labelSelector" not in term,
    {"matchLabelKeys": _NO_SELECTOR, "mismatchLabelKeys": _NO_SELECTOR},
)
_POD_TERM: Rule = (LABEL_KEYS, {"matchLabelKeys": [QUALIFIED], "mismatchLabelKeys": [QUALIFIED]})
POD_AFFINITY: Rule = {REQUIRED: [_POD_TERM], PREFERRED: [{"podAffinityTerm": _POD_TERM}]}


def validate_tolerations(tolerations: tuple[Toleration, ...], path: str) -> Causes:
    """Check a pod's tolerations."""
    return each(tolerations, validate_toleration, path)


def validate_toleration(toleration: Toleration, path: str) -> Causes:
    """Check a toleration of a pod or a RuntimeClass."""
    causes: Causes = []
    key, operator, value = toleration.key, toleration.operator, toleration.value
    if key:
        causes += validate_format(key, is_qualified_name, f"{path}.key")
    elif operator != "Exists":
        detail = (
            "operator must be Exists when `key` is empty,"
            ' which means "match all values and all keys"'
        )
        causes.append(invalid(f"{path}.operator", operator, detail))
    if toleration.toleration_seconds is not None and toleration.effect != "NoExecute":
        detail = "effect must be 'NoExecute' when `tolerationSeconds` is set"
        causes.append(invalid(f"{path}.effect", toleration.effect, detail))
    if operator in ("Equal", ""):
        if messages := is_label_value(value):
            causes.append(invalid(f"{path}.operator", value, ";".join(messages)))
    elif operator == "Exists":
        if value:
            detail = "value must be empty when `operator` is 'Exists'"
            causes.append(invalid(f"{path}.operator", value, detail))
    else:
        allowed = (
            ("Equal", "Exists", "Lt", "Gt") if operator in ("Lt", "Gt") else ("Equal", "Exists")
        )
        causes.append(not_supported(f"{path}.operator", operator, allowed))
    if toleration.effect:
        causes += one_of(toleration.effect, TAINT_EFFECTS, f"{path}.effect")
    return causes
