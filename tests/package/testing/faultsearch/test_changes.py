"""Skipping the unchanged sections of a write hides no changed field."""

import random

from kcm_lite.api.codec.serial import encode
from kcm_lite.api.meta import ObjectMeta
from kcm_lite.testing.faultsearch.fields import _fields_of_changed_sections, _flatten
from kcm_lite.testing.faultsearch.outside import _kind

VALUES = [None, "", "a", 0, 2, [], {}, {"a": 0}, {"a": 0, "b": [2]}, [{"type": "A"}, {"type": "B"}]]


def random_object(rng):
    metadata = ObjectMeta(
        name="a",
        labels=rng.choice([{}, {"a": "b"}]),
        managed_fields=rng.choice([(), ({"manager": "a"},)]),
    )
    sections = rng.sample(["spec", "status", "data"], rng.randint(0, 3))
    return _kind("Thing")(metadata=metadata, extra={name: rng.choice(VALUES) for name in sections})


def changed_paths(before, after):
    return {path for path in before | after if before.get(path, ...) != after.get(path, ...)}


def test_the_same_fields_differ_as_in_the_whole_objects():
    rng = random.Random(0)
    for _ in range(500):
        versions = random_object(rng), random_object(rng)
        whole = changed_paths(*(dict(_flatten(encode(obj))) for obj in versions))
        expected = {path for path in whole if not path.startswith("metadata.managedFields")}
        assert changed_paths(*_fields_of_changed_sections(*versions)) == expected
