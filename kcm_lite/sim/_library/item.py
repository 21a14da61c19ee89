"""What `Cluster.apply` knows about each object."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

from kcm_lite.sim._manifests.reading import Loaded


class Item(NamedTuple):
    """An object to apply, with its manifest and its place in a file, if it has them.

    Attributes:
        is_from_export: Whether it was read together with a file's exported objects.
        resumes: Whether it is new here, and continues from its state in another cluster.
        is_implied: Whether it is a node that the input only refers to.
    """

    obj: Loaded
    manifest: Mapping[str, Any] | None = None
    location: str = ""
    is_from_export: bool = False
    has_exported_owner: bool = False
    resumes: bool = False
    is_implied: bool = False
