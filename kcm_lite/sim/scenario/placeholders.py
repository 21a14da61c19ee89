"""Replace the placeholders of the scenario format."""

import re
from collections.abc import Mapping
from typing import Any

from kcm_lite.sim.nodes.machines import node_name


def substituted(value: Any, namespace: str) -> Any:
    """Return a document with ``$NS`` and ``$NODE<n>`` replaced in every string value."""
    if isinstance(value, str):
        if "$" not in value:
            return value
        value = value.replace("$NS", namespace)
        return re.sub(r"\$NODE(\d+)", lambda m: node_name(int(m[1])), value)
    if isinstance(value, Mapping):
        return {k: substituted(v, namespace) for k, v in value.items()}
    if isinstance(value, list | tuple):
        return [substituted(v, namespace) for v in value]
    return value
