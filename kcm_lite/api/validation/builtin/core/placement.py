"""Validate affinities, topology spread constraints and tolerations.

See: kubernetes ``pkg/apis/core/validation``.
"""

from collections.abc import Sequence

from kcm_lite.api.codec.serial import convert
from kcm_lite.api.core import Toleration
from kcm_lite.api.meta import LabelSelectorRequirement
from kcm_lite.api.validation.builtin.formats import validate_enum, validate_format
from kcm_lite.api.validation.builtin.notation import (
    POSITIVE,
    QUALIFIED,
    Errors,
    Raw,
    Rule,
    between,
    check,
    default,
    enum,
    never,
    require,
    selector,
    when,
)
from kcm_lite.api.validation.content import is_dns1123_label, is_label_value
from kcm_lite.api.validation.field import Causes, duplicate, each, invalid, not_supported, required
from kcm_lite.api.validation.meta import validate_requirement

TAINT_EFFECTS = ("NoSchedule", "PreferNoSchedule", "NoExecute")

REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"
UNSATISFIABLE = ("DoNotSchedule", "ScheduleAnyway")
INCLUSION = ("Honor", "Ignore")


def validate_affinity(affinity: Raw, path: str) -> Causes:
    """Check a pod's node affinity, pod affinity and pod anti-affinity."""
    return check(_AFFINITY, affinity, path)


def _validate_expression(raw: Raw, path: str) -> Errors:
    """Check a node selector requirement, which also allows the numeric operators Gt and Lt."""
    if raw.get("operator") not in ("Gt", "Lt"):
        yield from validate_requirement(convert(raw, LabelSelectorRequirement), path)
        return
    if len(raw.get("values") or ()) != 1:
        detail = "must be specified single value when `operator` is 'Lt' or 'Gt'"
        yield required(f"{path}.values", detail)
    yield from QUALIFIED(raw.get("key") or "", f"{path}.key")


def _validate_field(raw: Raw, path: str) -> Errors:
    if (key := raw.get("key") or "") != "metadata.name":
        yield invalid(f"{path}.key", key, "not a valid field selector key")
    if (operator := raw.get("operator") or "") not in ("In", "NotIn"):
        yield invalid(f"{path}.operator", operator, "not a valid selector operator")
    elif len(raw.get("values") or ()) != 1:
        detail = "must be only one value when `operator` is 'In' or 'NotIn' for node field selector"
        yield required(f"{path}.values", detail)


def _validate_preference(term: Raw, path: str) -> Causes:
    """Check a preferred node selector term, whose values can be any strings."""
    return [cause for cause in check(_NODE_TERM, term, path) if ".values[" not in cause.field]


def _validate_pod_term(term: Raw, path: str) -> Errors:
    yield from check({"labelSelector": selector, "namespaceSelector": selector}, term, path)
    for name in term.get("namespaces") or ():
        yield from validate_format(name, is_dns1123_label, f"{path}.namespace")
    yield from check({"topologyKey": default("", _HAS_KEY, QUALIFIED)}, term, path)


_HAS_KEY = require("can not be empty")
_WEIGHT = default(0, between(1, 100, "must be in the range 1-100"))
_NODE_TERM: Rule = {"matchExpressions": [_validate_expression], "matchFields": [_validate_field]}
NODE_SELECTOR: Rule = {
    "nodeSelectorTerms": require("must have at least one node selector term", [_NODE_TERM])
}
_POD_TERMS: Rule = {
    REQUIRED: [_validate_pod_term],
    PREFERRED: [{"weight": _WEIGHT, "podAffinityTerm": default({}, _validate_pod_term)}],
}
_AFFINITY: Rule = {
    "nodeAffinity": {
        REQUIRED: NODE_SELECTOR,
        PREFERRED: [{"weight": _WEIGHT, "preference": _validate_preference}],
    },
    "podAffinity": _POD_TERMS,
    "podAntiAffinity": _POD_TERMS,
}


def validate_spread(constraints: Sequence[Raw], path: str) -> Causes:
    """Check topology spread constraints.

    Each pair of ``topologyKey`` and ``whenUnsatisfiable`` must be unique.
    """
    causes: Causes = []
    pairs = [(c.get("topologyKey") or "", c.get("whenUnsatisfiable") or "") for c in constraints]
    for i, (key, action) in enumerate(pairs):
        constraint, at = constraints[i], f"{path}[{i}]"
        causes += check(_SPREAD, constraint, at)
        if (minimum := constraint.get("minDomains")) is not None and action != "DoNotSchedule":
            detail = f"can only use minDomains if whenUnsatisfiable=DoNotSchedule, not {action}"
            causes.append(invalid(f"{at}.minDomains", minimum, detail))
        causes += check(_SPREAD_OPTIONS, constraint, at)
        if (key, action) in pairs[i + 1 :]:
            where = f"{at}.{{topologyKey, whenUnsatisfiable}}"
            causes.append(duplicate(where, f"{{{key}, {action}}}"))
        causes += check({"labelSelector": selector}, constraint, at)
    return causes


_SPREAD: Rule = {
    "maxSkew": default(0, POSITIVE),
    "topologyKey": _HAS_KEY,
    "whenUnsatisfiable": default("", enum(*UNSATISFIABLE)),
    "minDomains": POSITIVE,
}
_SPREAD_OPTIONS: Rule = {
    "nodeAffinityPolicy": enum(*INCLUSION),
    "nodeTaintsPolicy": enum(*INCLUSION),
    "matchLabelKeys": [QUALIFIED],
}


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


def validate_toleration(toleration: Toleration, path: str) -> Errors:
    """Check a toleration of a pod or a RuntimeClass."""
    operator, value, at = toleration.operator, toleration.value, f"{path}.operator"
    if toleration.key:
        yield from QUALIFIED(toleration.key, f"{path}.key")
    elif operator != "Exists":
        meaning = 'which means "match all values and all keys"'
        yield invalid(at, operator, f"operator must be Exists when `key` is empty, {meaning}")
    if toleration.toleration_seconds is not None and toleration.effect != "NoExecute":
        detail = "effect must be 'NoExecute' when `tolerationSeconds` is set"
        yield invalid(f"{path}.effect", toleration.effect, detail)
    if operator in ("Equal", ""):
        if messages := is_label_value(value):
            yield invalid(at, value, ";".join(messages))
    elif operator != "Exists":
        numeric = ("Lt", "Gt") if operator in ("Lt", "Gt") else ()
        yield not_supported(at, operator, ("Equal", "Exists", *numeric))
    elif value:
        yield invalid(at, value, "value must be empty when `operator` is 'Exists'")
    yield from validate_enum(toleration.effect or None, TAINT_EFFECTS, f"{path}.effect")
