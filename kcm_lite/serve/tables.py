"""Convert objects to the Table and PartialObjectMetadata formats that ``kubectl get`` uses."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any

from kcm_lite.api._cells import Row
from kcm_lite.api._printers import BUILT_IN, Column, columns_of
from kcm_lite.api.autoscaling import Scale
from kcm_lite.api.meta import Object
from kcm_lite.api.scheme import Resource
from kcm_lite.serve.wireform import wire_form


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
    columns = columns_of(resource, printed)
    if objects and isinstance(objects[0], Scale):
        columns = BUILT_IN["Scale"]
    for obj in objects:
        row, full = Row(obj, now), wire_form(obj)
        about = None if include == "None" else full if include == "Object" else partial(full)
        rows.append({"cells": [column.cell(row) for column in columns], "object": about})
    return {
        "kind": "Table",
        "apiVersion": "meta.k8s.io/v1",
        "metadata": {},
        "columnDefinitions": [_definition(column) for column in columns],
        "rows": rows,
    }


def _definition(column: Column) -> dict[str, Any]:
    return {
        "name": column.name,
        "type": column.type,
        "format": column.format,
        "description": "",
        "priority": column.priority,
    }
