"""Convert objects to the Table and PartialObjectMetadata formats that ``kubectl get`` uses."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from typing import Any

from kcm_lite.api.autoscaling import Scale
from kcm_lite.api.meta import Object
from kcm_lite.api.scalars import DecodeError
from kcm_lite.api.scheme import BY_KIND, Resource
from kcm_lite.serve.columns import NONE, VIEWS, Cells, Row, View, workload
from kcm_lite.serve.jsonpath import look
from kcm_lite.serve.storedcolumns import CREATED, SCALE, STORED
from kcm_lite.serve.wireform import wire_form
from kcm_lite.sim.report.tables import table


def partial(obj: dict[str, Any]) -> dict[str, Any]:
    """Convert an object to PartialObjectMetadata."""
    return {
        "kind": "PartialObjectMetadata",
        "apiVersion": "meta.k8s.io/v1",
        "metadata": obj["metadata"],
    }


def table_of(
    resource: Resource,
    objects: Sequence[Object],
    now: datetime,
    include: str = "Metadata",
    printed: Sequence[Mapping[str, Any]] | None = None,
) -> dict[str, Any]:
    """Return a Table with one row per object.

    Args:
        resource: The resource type of the objects.
        objects: The objects, in row order.
        now: The current time, for computing ages.
        include: How much of the object each row includes: ``None``, ``Metadata`` or ``Object``.
        printed: The ``additionalPrinterColumns`` of a CRD.
    """
    rows: list[dict[str, Any]] = []
    view = _view(resource) if printed is None else _custom(printed)
    if objects and isinstance(objects[0], Scale):
        view = SCALE
    for obj in objects:
        full = wire_form(obj)
        about = None if include == "None" else full if include == "Object" else partial(full)
        rows.append({"cells": _cells(resource, view, obj, Row(full, now)), "object": about})
    return {
        "kind": "Table",
        "apiVersion": "meta.k8s.io/v1",
        "metadata": {},
        "columnDefinitions": _definitions(resource.kind, view),
        "rows": rows,
    }


def _definitions(kind: str, view: View) -> list[dict[str, Any]]:
    """Return the description of the columns."""
    shown, _, wide = view.columns.partition("|")
    named = [("" if kind == "Event" else "Name", 0)]
    named += [(text, 0) for text in shown.split(",")] + [(t, 1) for t in wide.split(",") if wide]
    out = []
    for text, priority in named:
        name, _, type_ = text.strip().partition(":")
        if name:
            out.append(
                {
                    "name": name,
                    "type": type_ or "string",
                    "format": "name" if name == "Name" else "",
                    "description": "",
                    "priority": priority,
                }
            )
    if kind == "Event":  # its -o wide columns are interleaved with the others
        for column in out:
            column["priority"] = int(column["name"] in EVENT_WIDE)
    return out


AGE = {"name": "Age", "type": "date", "jsonPath": ".metadata.creationTimestamp"}


def _custom(printed: Sequence[Mapping[str, Any]]) -> View:
    """Return the layout for a CRD's printer columns."""
    columns = sorted(printed or (AGE,), key=lambda c: c.get("priority", 0) > 0)
    shown = [f"{c['name']}:{c['type']}" for c in columns if not c.get("priority")]
    wide = [f"{c['name']}:{c['type']}" for c in columns if c.get("priority")]

    def cells(row: Row) -> Cells:
        return tuple(_cell(row, column) for column in columns)

    return View(", ".join(shown) + (f" | {', '.join(wide)}" if wide else ""), cells)


def _cell(row: Row, column: Mapping[str, Any]) -> Any:
    """Return an object's value for a CRD printer column."""
    found = list(look(row.obj, column["jsonPath"]))
    if not found:
        return None
    value, kind = found[0], column["type"]
    if kind == "date":
        try:
            return row.since(value) if isinstance(value, str) else None
        except DecodeError:
            return "<invalid>"
    if kind in ("integer", "number", "boolean"):
        return value if isinstance(value, int | float) else None
    if len(found) > 1 or not isinstance(value, str):
        return ",".join(one if isinstance(one, str) else json.dumps(one) for one in found)
    return value


HEADINGS = {"ADDRESSTYPE": "AddressType", "MAXPODS": "MaxPods", "MINPODS": "MinPods"}
"""Column names that are not simply the heading in title case."""

EVENT_WIDE = ("Subobject", "Source", "First Seen", "Count", "Name")


def _view(resource: Resource) -> View:
    if (found := VIEWS.get(resource.kind) or STORED.get(resource.kind)) and BY_KIND.get(
        (resource.api_version, resource.kind), resource
    ) is resource:
        return found
    if resource.kind in ("Event", "Pod", "Job"):
        return {"Event": EVENT, "Pod": POD, "Job": JOB}[resource.kind]
    if BY_KIND.get((resource.api_version, resource.kind)) is resource:
        headings = table(resource, (), datetime.now(UTC)).columns[1:]
        names = (HEADINGS.get(heading, heading.title()) for heading in headings)
        return View(", ".join(names), lambda row: ())
    return CREATED


def _cells(resource: Resource, view: View, obj: Object, row: Row) -> list[Any]:
    cells = view.cells(row)
    if resource.kind == "Event":
        return list(cells)
    if resource.kind in ("Pod", "Job"):  # these cells are computed from many fields
        return [*table(resource, (obj,), row.now).rows[0], *cells]
    if not cells:
        return list(table(resource, (obj,), row.now).rows[0])
    return [view.name(row), *cells]


def _pod(row: Row) -> Cells:
    gates = row.spec.get("readinessGates") or ()
    held = {c["type"] for c in row.status.get("conditions") or () if c["status"] == "True"}
    passed = sum(gate["conditionType"] in held for gate in gates)
    return (
        row.status.get("podIP") or NONE,
        row.spec.get("nodeName") or NONE,
        row.status.get("nominatedNodeName") or NONE,
        f"{passed}/{len(gates)}" if gates else NONE,
    )


def _event(row: Row) -> Cells:
    event, about = row.obj, row.obj.get("involvedObject") or {}
    series = event.get("series") or {}
    first = row.since(event.get("firstTimestamp") or event.get("eventTime"))
    last = row.since(event["lastTimestamp"]) if event.get("lastTimestamp") else first
    if series:
        last = row.since(series.get("lastObservedTime"))
    source = event.get("source") or {}
    by = source.get("component") or event.get("reportingComponent") or ""
    host = source.get("host") or event.get("reportingInstance") or ""
    kind, name = str(about.get("kind", "")).lower(), about.get("name", "")
    return (
        last,
        event.get("type", ""),
        event.get("reason", ""),
        f"{kind}/{name}" if name else kind,
        about.get("fieldPath", ""),
        ", ".join(filter(None, (by, host))),
        str(event.get("message", "")).strip(),
        first,
        series.get("count") or event.get("count") or 1,
        event["metadata"]["name"],
    )


POD = View("Ready, Status, Restarts, Age | IP, Node, Nominated Node, Readiness Gates", _pod)
JOB = View(
    "Status, Completions, Duration, Age | Containers, Images, Selector",
    lambda row: workload(row.spec),
)
EVENT = View(
    "Last Seen, Type, Reason, Object, Subobject, Source, Message, First Seen, Count, Name", _event
)
