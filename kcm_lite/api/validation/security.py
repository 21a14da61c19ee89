"""Validate the user and group IDs in security contexts.

See: kubernetes ``pkg/apis/core/validation`` (``ValidateSecurityContext``).
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from kcm_lite.api.validation.content import range_message
from kcm_lite.api.validation.field import Causes, invalid

MAX_ID = 2**31 - 1


def validate_ids(context: Mapping[str, Any], path: str) -> Causes:
    """Check that user and group IDs are within range."""
    groups = [
        (f"supplementalGroups[{i}]", group)
        for i, group in enumerate(context.get("supplementalGroups") or ())
    ]
    single = [(field, context.get(field)) for field in ("fsGroup", "runAsUser", "runAsGroup")]
    return [
        invalid(f"{path}.{field}", number, range_message(0, MAX_ID))
        for field, number in (*single, *groups)
        if number is not None and not 0 <= number <= MAX_ID
    ]
