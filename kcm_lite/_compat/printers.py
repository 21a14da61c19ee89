"""Released names of the table printers, and the merge keys by field name."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from datetime import UTC, datetime
from typing import Any, NamedTuple

from kcm_lite.api._codec.patchmeta import patch_meta
from kcm_lite.api._codec.serial import convert
from kcm_lite.api._objects.paths import jsonpath
from kcm_lite.api._printers import cells as _cells
from kcm_lite.api._printers import columns as _printers
from kcm_lite.api._printers.cells import JSON
from kcm_lite.api._printers.columns import AGE, BUILT_IN, NAME, Column
from kcm_lite.api.meta import OpenObject
from kcm_lite.api.scheme import BY_NAME

Cells = tuple[Any, ...]
TextCells = Callable[[Any, datetime], tuple[str, ...]]

_MERGED_LISTS = """
    addresses allocatedResourcesStatus conditions containers env ephemeralContainers hostAliases
    hostIPs imagePullSecrets initContainers metadata.finalizers ownerReferences podCIDRs podIPs
    ports resourceClaimStatuses resourceClaims schedulingGates secrets spec.ports
    topologySpreadConstraints volumeDevices volumeMounts volumes
"""
MERGE_KEYS = {p: patch_meta(*p.rpartition(".")[::2]).merge_key for p in _MERGED_LISTS.split()}


class Row(_cells.Row):
    """An object in wire format, with the current time."""

    since = _cells.Row.since
    spec = property(lambda row: row.get("spec", {}))
    status = property(lambda row: row.get("status", {}))
    age = property(lambda row: row.since(row.get("metadata.creationTimestamp")))


def plain_name(row: Row) -> str:
    """Return the name of an object."""
    return str(row.obj["metadata"].get("name", ""))


class View(NamedTuple):
    """A kind's headings after the name, and the functions that return its cells and name."""

    columns: str
    cells: Callable[[Row], Cells]
    name: Callable[[Row], str] = plain_name


def _view(kind: str, skip: int = 0) -> View:
    first, *rest = BUILT_IN.get(kind, _printers.DEFAULT)
    columns = [first, *rest] if kind == "Event" else rest
    headings: tuple[list[str], list[str]] = [], []
    for c in columns:
        headings[kind != "Event" and c.priority].append(
            f"{c.name}:{c.type}".removesuffix(":string")
        )

    def cells(row: Row) -> Cells:
        resource = BY_NAME.get(kind.lower())
        decoded = Row(convert(row.obj, resource.type if resource else OpenObject), row.now)
        return tuple(c.cell(decoded) for c in columns[skip:])

    name = first.cell if first.cell is _cells.class_name else plain_name
    return View(" | ".join(", ".join(part) for part in headings if part), cells, name)


def _text_view(columns: Sequence[Column], priority: int = 0) -> tuple[tuple[str, ...], TextCells]:
    shown = [c for c in columns if c.priority == priority]
    headings = tuple(c.name.upper() for c in shown)
    return headings, lambda obj, now: tuple(str(c.cell(Row(obj, now))) for c in shown)


def _values(kind: str, part: slice, obj: object) -> Cells:
    return tuple(c.cell(Row(obj, datetime.now(UTC))) for c in BUILT_IN[kind][part])


VIEWS = {kind: _view(kind) for kind in (*BUILT_IN, "CSIStorageCapacity", "LimitRange")}
CREATED, SCALE, EVENT = VIEWS["LimitRange"], VIEWS["Scale"], VIEWS["Event"]
POD, JOB = _view("Pod", skip=4), _view("Job", skip=4)
EVENT_WIDE = tuple(c.name for c in BUILT_IN["Event"] if c.priority)
HEADINGS = {name.upper(): name for name in ("AddressType", "MaxPods", "MinPods")}
TEXT_VIEWS = {kind: _text_view(columns) for kind, columns in BUILT_IN.items()}
WIDE = {"Pod": _text_view(BUILT_IN["Pod"], priority=1)}
DEFAULT, NOTHING = _text_view((NAME, AGE)), _text_view(())


def containers(template: JSON) -> Cells:
    """Return the names and the images of a template's containers."""
    return _values("PodTemplate", slice(1, 3), {"template": template})


def workload(spec: JSON) -> Cells:
    """Return a workload's containers, images and selector."""
    is_map = {"matchLabels", "matchExpressions"}.isdisjoint(spec.get("selector") or ())
    return _values("ReplicationController" if is_map else "Job", slice(-3, None), {"spec": spec})


def service_cells(service: object) -> Cells:
    """Return a Service's type, addresses and ports."""
    return _values("Service", slice(1, 5), service)


def endpoints_cells(endpoints: object) -> Cells:
    """Return the ready addresses of an Endpoints object."""
    return _values("Endpoints", slice(1, 2), endpoints)


def slice_cells(found: object) -> Cells:
    """Return an EndpointSlice's address type, ports and addresses."""
    return _values("EndpointSlice", slice(1, 4), found)


def look(value: Any, path: str) -> Iterator[Any]:
    """Yield the matches for a JSONPath."""
    yield from jsonpath(value, path)
