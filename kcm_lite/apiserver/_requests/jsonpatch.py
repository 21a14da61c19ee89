"""Give a JSON patch the document that clients see, with empty fields such as ``status: {}``."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from kcm_lite.api._codec.serial import encode
from kcm_lite.api._codec.wire import wire_form
from kcm_lite.api._objects.equality import json_equal
from kcm_lite.api.meta import Object


def edit_wire_form(old: Object, edit: Callable[[Any], Any]) -> Any:
    """Return the result of ``edit``, which must not modify its argument.

    Unchanged top-level fields keep their stored form, so that they do not count as changes.
    """
    shown, stored = wire_form(old), encode(old)
    new = edit(shown)
    if not isinstance(new, Mapping):
        return new
    changed = {
        key: value
        for key, value in new.items()
        if key not in shown or not json_equal(value, shown[key])
    }
    return {key: value for key, value in stored.items() if key in new or key not in shown} | changed
