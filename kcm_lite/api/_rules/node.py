"""RuntimeClasses. See: kubernetes ``pkg/apis/node/validation``."""

from __future__ import annotations

from kcm_lite.api._codec.serial import convert
from kcm_lite.api._rules.core.placement import validate_toleration
from kcm_lite.api._rules.core.resources import overhead
from kcm_lite.api._rules.formats import validate_format
from kcm_lite.api._rules.notation import Checks, Raw, Rule, unchanged, unique
from kcm_lite.api.core import Toleration
from kcm_lite.api.validation.content import is_dns1123_label
from kcm_lite.api.validation.field import Causes
from kcm_lite.api.validation.meta import validate_labels


def _handler(raw: Raw, path: str) -> Causes:
    return validate_format(raw.get("handler", ""), is_dns1123_label, "handler")


_POD_DEFAULTS: Rule = {
    "overhead": lambda value, path: overhead(value.get("podFixed", {}), path),
    "scheduling": {
        "nodeSelector": validate_labels,
        "tolerations": (
            unique(),
            [lambda raw, path: validate_toleration(convert(raw, Toleration), path)],
        ),
    },
}

KINDS = {"RuntimeClass": Checks((_handler, _POD_DEFAULTS), unchanged("handler"))}
