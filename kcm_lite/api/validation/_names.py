"""Validate the names of kinds, resources and API versions, which are RFC 1035 labels."""

from __future__ import annotations

import re

from kcm_lite.api.validation.content import max_len_message, regex_message
from kcm_lite.api.validation.field import Causes, invalid

_LABEL = "[a-z]([-a-z0-9]*[a-z0-9])?"
_LABEL_MESSAGE = (
    "a DNS-1035 label must consist of lower case alphanumeric characters or '-', start with an"
    " alphabetic character, and end with an alphanumeric character"
)


def is_dns1035_label(value: str) -> list[str]:
    """Check an RFC 1035 label, which unlike an RFC 1123 label must start with a letter."""
    errs = [max_len_message(63)] if len(value) > 63 else []
    if not re.fullmatch(_LABEL, value):
        errs.append(regex_message(_LABEL_MESSAGE, _LABEL, "my-name", "abc-123"))
    return errs


def validate_label(name: str, path: str) -> Causes:
    """Validate the name of a resource, a category or a version."""
    errs = is_dns1035_label(name)
    return [invalid(path, name, ",".join(errs))] if errs else []


def validate_kind(kind: str, path: str) -> Causes:
    """Validate the name of a kind."""
    errs = ",".join(is_dns1035_label(kind.lower()))
    detail = f"may have mixed case, but should otherwise match: {errs}"
    return [invalid(path, kind, detail)] if errs else []
