"""Name objects and quote errors in the report on an apply."""

import re
from collections import Counter
from collections.abc import Iterable, Sequence
from typing import Any

from kcm_lite.sim.manifests.acceptances import Ref
from kcm_lite.sim.manifests.reading import Key

MAX_LISTED = 10


class Labels:
    """Names the objects of one apply.

    Args:
        refs: All of its objects. A label has a namespace only if it would otherwise be ambiguous.
        every_line: Whether long lists are shown in full.
    """

    def __init__(self, refs: Iterable[Ref], *, every_line: bool) -> None:
        self.every_line = every_line
        self._namespaces = Counter((kind, name) for kind, _, name in set(refs))

    def of(self, ref: Ref) -> str:
        """Return an object's label."""
        kind, namespace, name = ref
        return f"{kind}/{name}" + (f" in {namespace}" if self._namespaces[kind, name] > 1 else "")

    def objects(self, refs: Iterable[Ref]) -> str:
        """List objects by their labels."""
        return self.listed([*map(self.of, refs)])

    def listed(self, names: Sequence[str]) -> str:
        """Join names, and only count those after the first `MAX_LISTED`."""
        shown = names if self.every_line else names[:MAX_LISTED]
        more = len(names) - len(shown)
        return ", ".join(shown) + (f" and {more} more (--all lists them)" if more else "")


def subject_entry(key: Key) -> dict[str, Any]:
    """Return the keys that identify an object in the JSON report."""
    return {"subject": f"{key[1]}/{key[3]}", "namespace": key[2]}


def abridged(error: str) -> str:
    """Omit the large objects that an error quotes, such as the whole pod template of a Job."""
    return re.sub(r"(?<=Invalid value: )\{.{200,}?\}(?=: )", "{...}", error)
