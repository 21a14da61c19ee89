"""Objects as ``kubectl get`` shows them."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from datetime import datetime

from kcm_lite.api.meta import Object
from kcm_lite.api.scheme import Resource
from kcm_lite.util.escaping import escape

type Row = tuple[str, ...]


@dataclass(frozen=True)
class Table:
    """A table that prints with aligned columns.

    Attributes:
        columns: The headings, in capitals.
        rows: The rows, each with one string per column.
    """

    columns: Row
    rows: tuple[Row, ...]

    def __str__(self) -> str:
        if not self.rows:
            return "No resources found."
        lines = [[escape(cell) for cell in row] for row in (self.columns, *self.rows)]
        widths = [max(len(line[i]) for line in lines) for i in range(len(self.columns))]
        return "\n".join(
            "   ".join(cell.ljust(width) for cell, width in zip(line, widths, strict=True)).rstrip()
            for line in lines
        )

    def __repr__(self) -> str:
        return str(self)

    def __iter__(self) -> Iterator[dict[str, str]]:
        return (dict(zip(self.columns, row, strict=True)) for row in self.rows)

    def __len__(self) -> int:
        return len(self.rows)


def table(
    resource: Resource, objects: Iterable[Object], now: datetime, *, wide: bool = False
) -> Table:
    """Build a table for objects of one kind.

    Args:
        resource: The kind of the objects.
        objects: The objects, in display order.
        now: The current time, used to compute ages.
        wide: Whether to include the ``-o wide`` columns.
    """
    from kcm_lite.api.printers import cells  # a simulation that prints no table starts faster
    from kcm_lite.api.printers.columns import columns_of

    columns = [c for c in columns_of(resource) if wide or not c.priority]
    registered = dict(resource.columns)  # these headings keep their case, as keys of each row
    headings = tuple(c.name if c.name in registered else c.name.upper() for c in columns)
    rows = (cells.Row(obj, now) for obj in objects)
    return Table(headings, tuple(tuple([_text(c.cell(row)) for c in columns]) for row in rows))


def _text(cell: object) -> str:
    """Format a cell as kubectl does."""
    if isinstance(cell, str):
        return cell
    return "" if cell is None else str(cell).lower()
