"""Table columns for kinds that kcm-lite stores but has no controller for.

See: kubernetes ``pkg/printers/internalversion/printers.go``.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from kcm_lite.serve.columns import JSON, NONE, UNSET, Cells, Row, View, containers, labels_of
from kcm_lite.sim.input.durations import age

CREATED = View("Created At:date", lambda r: (r.obj["metadata"]["creationTimestamp"],))
"""The default layout, for kinds without specific columns."""

SCALE = View(
    "Desired:integer, Available:integer, Age",
    lambda r: (r.spec.get("replicas", 0), r.status.get("replicas", 0), r.age),
)
"""The layout for the ``scale`` subresource."""


def _component(row: Row) -> Cells:
    found = [c for c in row.obj.get("conditions") or () if c["type"] == "Healthy"]
    if not found:
        return "Unknown", "", ""
    state = "Healthy" if found[0]["status"] == "True" else "Unhealthy"
    return state, found[0].get("message", ""), found[0].get("error", "")


def _signing_request(row: Row) -> Cells:
    spec, status = row.spec, row.status
    types = {condition["type"] for condition in status.get("conditions") or ()}
    state = next((name for name in ("Denied", "Approved") if name in types), "Pending")
    state += ",Failed" * ("Failed" in types) + ",Issued" * bool(status.get("certificate"))
    seconds = spec.get("expirationSeconds")
    return (
        row.age,
        spec.get("signerName") or NONE,
        spec.get("username", ""),
        NONE if seconds is None else age(seconds),
        state,
    )


def _address(row: Row) -> Cells:
    ref = row.spec.get("parentRef")
    if not ref:
        return (NONE,)
    kind = ".".join(filter(None, (ref.get("resource"), ref.get("group")))).lower()
    return ("/".join(filter(None, (kind, ref.get("namespace"), ref.get("name")))),)


def _driver(row: Row) -> Cells:
    spec = row.spec
    tokens = spec.get("tokenRequests")
    return (
        spec.get("attachRequired", True),
        spec.get("podInfoOnMount", False),
        spec.get("storageCapacity", False),
        UNSET if tokens is None else ",".join(one.get("audience", "") for one in tokens),
        spec.get("requiresRepublish", False),
        ",".join(spec.get("volumeLifecycleModes") or ()) or NONE,
        row.age,
    )


def _policy(part: str) -> View:
    """Return the layout for an admission policy. ``part`` is the field that lists its rules."""

    def cells(row: Row) -> Cells:
        kind = row.spec.get("paramKind")
        text = f"{kind.get('apiVersion', '')}/{kind.get('kind', '')}" if kind else UNSET
        return len(row.spec.get(part) or ()), text, row.age

    return View(f"{part.title()}:integer, ParamKind, Age", cells)


def _policy_binding(row: Row) -> Cells:
    ref, text = row.spec.get("paramRef") or {}, UNSET
    if name := ref.get("name"):
        text = f"{ref.get('namespace') or '*'}/{name}"
    elif ref.get("selector") is not None:
        text = _go_selector(ref["selector"])
    return row.spec.get("policyName", ""), text, row.age


def _go_selector(selector: JSON) -> str:
    """Format a selector as a Go struct, as upstream does in this column."""
    labels = "".join(f"{k}: {v}," for k, v in sorted((selector.get("matchLabels") or {}).items()))
    rules = "".join(
        f"LabelSelectorRequirement{{Key:{rule['key']},Operator:{rule['operator']},"
        f"Values:[{' '.join(rule.get('values') or ())}],}},"
        for rule in selector.get("matchExpressions") or ()
    )
    parts = f"MatchLabels:map[string]string{{{labels}}}"
    return f"&LabelSelector{{{parts},MatchExpressions:[]LabelSelectorRequirement{{{rules}}},}}"


def _claim_state(row: Row) -> Cells:
    going, status = row.obj["metadata"].get("deletionTimestamp"), row.status
    states = ["deleted"] if going else []
    if status.get("allocation"):
        states += ["allocated", *(["reserved"] if status.get("reservedFor") else [])]
    elif not going:
        states.append("pending")
    return ",".join(states), row.age


def _flow_schema(row: Row) -> Cells:
    spec = row.spec
    conditions = row.status.get("conditions") or ()
    dangling = [c.get("status", "") for c in conditions if c.get("type") == "Dangling"]
    return (
        (spec.get("priorityLevelConfiguration") or {}).get("name", ""),
        spec.get("matchingPrecedence", 0),
        (spec.get("distinguisherMethod") or {}).get("type") or NONE,
        row.age,
        dangling[0] if dangling else "?",
    )


def _priority_level(row: Row) -> Cells:
    limited: Any = row.spec.get("limited") or {}
    queuing: Any = (limited.get("limitResponse") or {}).get("queuing") or {}
    return (
        row.spec.get("type", ""),
        limited.get("nominalConcurrencyShares", NONE),
        *(queuing.get(name, NONE) for name in ("queues", "handSize", "queueLengthLimit")),
        row.age,
    )


def _template(row: Row) -> Cells:
    template = row.obj.get("template") or {}
    return (*containers(template), labels_of((template.get("metadata") or {}).get("labels")))


def _attachment(row: Row) -> Cells:
    spec = row.spec
    volume = (spec.get("source") or {}).get("persistentVolumeName") or ""
    attached = bool(row.status.get("attached"))
    return spec.get("attacher", ""), volume, spec.get("nodeName", ""), attached, row.age


_AGE = View("Age", lambda r: (r.age,))
_BINDING = View("PolicyName, ParamRef, Age", _policy_binding)

STORED: Mapping[str, View] = {
    "CertificateSigningRequest": View(
        "Age, SignerName, Requestor, RequestedDuration, Condition", _signing_request
    ),
    "ComponentStatus": View("Status, Message, Error", _component),
    "CSIDriver": View(
        "AttachRequired:boolean, PodInfoOnMount:boolean, StorageCapacity:boolean, TokenRequests,"
        " RequiresRepublish:boolean, Modes, Age",
        _driver,
    ),
    "CSINode": View("Drivers:integer, Age", lambda r: (len(r.spec.get("drivers") or ()), r.age)),
    "CSIStorageCapacity": View(
        "StorageClassName, Capacity",
        lambda r: (r.obj.get("storageClassName", ""), r.obj.get("capacity") or UNSET),
    ),
    "DeviceClass": _AGE,
    "FlowSchema": View(
        "PriorityLevel, MatchingPrecedence, DistinguisherMethod, Age, MissingPL", _flow_schema
    ),
    "IPAddress": View("ParentRef", _address),
    "LimitRange": CREATED,
    "MutatingAdmissionPolicy": _policy("mutations"),
    "MutatingAdmissionPolicyBinding": _BINDING,
    "PodTemplate": View("Containers, Images, Pod Labels", _template),
    "PriorityLevelConfiguration": View(
        "Type, NominalConcurrencyShares, Queues, HandSize, QueueLengthLimit, Age", _priority_level
    ),
    "ResourceClaim": View("State, Age", _claim_state),
    "ResourceClaimTemplate": _AGE,
    "ResourceSlice": View(
        "Node, Driver, Pool, Age",
        lambda r: (
            r.spec.get("nodeName") or "",
            r.spec.get("driver", ""),
            (r.spec.get("pool") or {}).get("name", ""),
            r.age,
        ),
    ),
    "RuntimeClass": View("Handler, Age", lambda r: (r.obj.get("handler", ""), r.age)),
    "ServiceCIDR": View("CIDRs, Age", lambda r: (",".join(r.spec.get("cidrs") or ()), r.age)),
    "ValidatingAdmissionPolicy": _policy("validations"),
    "ValidatingAdmissionPolicyBinding": _BINDING,
    "VolumeAttachment": View("Attacher, PV, Node, Attached:boolean, Age", _attachment),
    "VolumeAttributesClass": View(
        "DriverName, Age", lambda r: (r.obj.get("driverName", ""), r.age)
    ),
}
