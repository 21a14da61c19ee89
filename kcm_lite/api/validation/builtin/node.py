"""RuntimeClasses. See: kubernetes ``pkg/apis/node/validation``."""

from kcm_lite.api.codec.serial import convert
from kcm_lite.api.core import Toleration
from kcm_lite.api.validation.builtin.core.placement import validate_toleration
from kcm_lite.api.validation.builtin.core.resources import overhead
from kcm_lite.api.validation.builtin.notation import Checks, Rule, default, text, unchanged, unique
from kcm_lite.api.validation.content import is_dns1123_label
from kcm_lite.api.validation.meta import validate_labels

_RUNTIME_CLASS: Rule = {
    "handler": default("", text(is_dns1123_label, optional=False)),
    "overhead": lambda value, path: overhead(value.get("podFixed", {}), path),
    "scheduling": {
        "nodeSelector": validate_labels,
        "tolerations": (
            unique(),
            [lambda raw, path: validate_toleration(convert(raw, Toleration), path)],
        ),
    },
}

KINDS = {"RuntimeClass": Checks(_RUNTIME_CLASS, unchanged("handler"))}
