"""The numeric bounds in the schema of a custom resource."""

import pytest

from tests.support.schemas import check


@pytest.mark.parametrize(
    ("bounds", "accepted"),
    [
        ({"maximum": 5}, [4, 5]),
        ({"maximum": 5, "exclusiveMaximum": True}, [4]),
        ({"minimum": 5}, [5, 6]),
        ({"minimum": 5, "exclusiveMinimum": True}, [6]),
    ],
)
def test_bounds_are_inclusive_by_default(bounds, accepted):
    schema = {"type": "object", "properties": {"size": {"type": "integer", **bounds}}}
    assert [size for size in (4, 5, 6) if not list(check({"size": size}, schema))] == accepted
