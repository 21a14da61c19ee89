"""Validate a value against a custom resource's schema, without an API server."""

from kcm_lite.api.custom.extensions import validate_embedded, validate_lists
from kcm_lite.api.custom.values import validate_value


def check(value, schema):
    """Yield the errors, apart from those of CEL rules."""
    for validate in validate_value, validate_embedded, validate_lists:
        yield from validate(value, schema, "")
