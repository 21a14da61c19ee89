"""Derive an input with one changed field from a seed."""

import copy
import random
from functools import cache
from pathlib import Path
from typing import NamedTuple

import yaml

from kcm_lite.api.codec.fieldcheck import type_at
from kcm_lite.api.codec.fieldtable import field_types
from kcm_lite.api.codec.scalars import DecodeError

REMOVE = object()
ANY_TYPE = [None, None, REMOVE, "", "x", 1, True, [], [None], [{}], {}, {"": None}, {"a": 1}]
NUMBERS = [0, -1, 2.0, 1.5, 2**31 - 1, -(2**31), 999_999_999_999, 2**63 - 1, 10**30, 1e308]
STRINGS = ["", "(", "a/b/c", "\ud83d", "é\x00\n", "²", "-1", "0", "9" * 5000, "9" * 30 + "%"]
QUANTITIES = ["0", "-1", "1n", "1e400", "9" * 400, "8Ei", 0.5]
TIMES = ["0001-01-01T00:00:00Z", "9999-12-31T23:59:59Z", "1970-01-01T00:00:00Z"]
BY_TYPE = {
    "bool": [True, False],
    "float": NUMBERS,
    "int32": NUMBERS,
    "int64": NUMBERS,
    "port": NUMBERS + STRINGS,
    "quantity": QUANTITIES,
    "string": STRINGS,
    "time": TIMES,
}


class Mutant(NamedTuple):
    originals: list
    manifests: list
    index: int  # of the manifest that was changed
    description: str


@cache
def groups():
    text = Path(__file__).with_name("manifests.yaml").read_text(encoding="utf-8")
    return [document["items"] for document in yaml.safe_load_all(text)]


@cache
def targets():
    """Return the fields that the manifests set, and the fields that they could set."""
    present, absent = [], []
    for group in groups():
        for index, manifest in enumerate(group):
            for path, value in walk(manifest):
                if path:
                    present.append((group, index, path))
                name = type_of(manifest, path)
                if isinstance(value, dict) and "." in name and not name.startswith("{}"):
                    unset = [key for key in field_types(name) if key not in value]
                    absent += [(group, index, (*path, key)) for key in unset]
    return present, absent


def walk(value, path=()):
    yield path, value
    if isinstance(value, dict | list):
        for key in value if isinstance(value, dict) else range(len(value)):
            yield from walk(value[key], (*path, key))


def type_of(manifest, path):
    try:
        return type_at(manifest["apiVersion"], manifest["kind"], path)
    except DecodeError:
        return "any"


def extreme_value(rng, type_name):
    """Return an unusual value of the right type, which gets past decoding."""
    if type_name.startswith(("[]", "{}")):
        item = rng.choice([None, extreme_value(rng, type_name[2:])])
        return [item] if type_name.startswith("[]") else {rng.choice(["cpu", ""]): item}
    if "." in type_name and "|" not in type_name:
        fields = list(field_types(type_name).items())
        chosen = rng.sample(fields, min(len(fields), rng.randrange(3)))
        return {key: extreme_value(rng, inner) for key, inner in chosen}
    return rng.choice(BY_TYPE.get(type_name, NUMBERS + STRINGS))


def mutate(group, index, path, value):
    manifests = copy.deepcopy(group)
    parent = manifests[index]
    for key in path[:-1]:
        parent = parent[key]
    parent[path[-1]] = value
    if value is REMOVE:
        del parent[path[-1]]
    change = "removed" if value is REMOVE else f"= {value!a:.80}"
    description = f"{group[index]['kind']} {'.'.join(map(str, path))} {change}"
    return Mutant(group, manifests, index, description)


def mutant(seed):
    rng = random.Random(seed)
    present, absent = targets()
    adds = rng.random() < 0.3
    group, index, path = rng.choice(absent if adds else present)
    if adds or rng.random() < 0.5:
        return mutate(group, index, path, extreme_value(rng, type_of(group[index], path)))
    return mutate(group, index, path, rng.choice(ANY_TYPE))
