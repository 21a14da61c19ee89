"""Derive a description of the scenario format, and its JSON Schema, from the parser.

Keys, types, ranges and required keys come from the parser's tables of checks. Descriptions and
examples come from ``scenario_format.yaml``. `sections` fails if the two disagree about a key.
"""

import dataclasses
import inspect
import json
import math
import re
from collections.abc import Iterable, Mapping
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

import msgspec
import yaml

import kcm_lite
from kcm_lite.api.codec.yamlscalars import resolve_key
from kcm_lite.sim.faults import types as faults
from kcm_lite.sim.input import chance, check, durations
from kcm_lite.sim.nodes import load, profile, shape
from kcm_lite.sim.scenario import actions as table
from kcm_lite.sim.scenario import expect, filters, parse

DESCRIPTIONS = Path(__file__).with_suffix(".yaml")
SCHEMA_FILE = Path(kcm_lite.__file__).with_name("scenario.schema.json")
type Schema = dict[str, Any]


class ValueType(NamedTuple):
    """The type of a value, as a Markdown label and as a schema."""

    label: str
    schema: Schema


class Record(NamedTuple):
    """A mapping with fixed keys, as the parser sees it. `model` is the class with its defaults."""

    fields: Mapping[str, check.Check | ValueType]
    required: tuple[str, ...] = ()
    model: type[Any] | None = None


class Key(NamedTuple):
    """A documented key. `group` names the entry of the YAML file that describes it."""

    name: str
    type: ValueType
    required: bool
    default: Any
    description: str
    group: str


class Section(NamedTuple):
    """A documented record. Its example is a scenario fragment in YAML."""

    description: str
    keys: list[Key]
    example: str


# ---- value types


def _ref(name: str) -> Schema:
    return {"$ref": f"#/definitions/{name}"}


def _named(name: str) -> ValueType:
    label = {"load": "metric", "taintChange": "taint", "exit": "container exit"}.get(name, name)
    return ValueType(f"[{label}](#scenario-{name.lower()})", _ref(name))


def _plural(label: str) -> str:
    """Pluralize the leading noun of each alternative in a type's label."""
    return re.sub(r"(^| or )(\[[^]]+|\w+)", lambda m: f"{m[1]}{re.sub('y$', 'ie', m[2])}s", label)


def _list(item: ValueType) -> ValueType:
    return ValueType(f"list of {_plural(item.label)}", {"type": "array", "items": item.schema})


def _map(item: ValueType) -> ValueType:
    schema = {"type": "object", "additionalProperties": item.schema}
    return ValueType(f"map of {_plural(item.label)}", schema)


def _either(*types: ValueType) -> ValueType:
    return ValueType(" or ".join(t.label for t in types), {"anyOf": [t.schema for t in types]})


def _tolerating(value_type: ValueType, *values: Any) -> ValueType:
    """Also allow values that the parser accepts but that the manual does not advertise."""
    return value_type._replace(schema={"anyOf": [value_type.schema, {"enum": list(values)}]})


def _pair(item: Schema) -> Schema:
    return {"type": "array", "items": item, "minItems": 2, "maxItems": 2}


def _object(properties: Schema, required: Iterable[str]) -> Schema:
    schema = {"type": "object", "properties": properties, "additionalProperties": False}
    if required:
        schema["required"] = list(required)
    # A YAML 1.1 loader, including ours, reads the key n as false.
    aliases = {f"^{resolve_key(k)}$": v for k, v in properties.items() if resolve_key(k) != k}
    return schema | ({"patternProperties": aliases} if aliases else {})


STRING = ValueType("string", {"type": "string"})
NUMBER = ValueType("number", {"type": "number"})
SECONDS = ValueType("number ≥ 0", {"type": "number", "minimum": 0})
NULL = ValueType("`null`", {"type": "null"})
MAPPING = ValueType("mapping", {"type": "object"})
INTERVAL = _either(_named("duration"), ValueType("`[from, to]`", _pair(_ref("duration"))))

_AMOUNT = {"type": ["number", "string"], "minimum": 0}
_DURATION = rf"\s*{durations.PATTERN.pattern}\s*"
NAMED_TYPES: dict[str, Schema] = {
    "duration": {**_AMOUNT, "maximum": durations.LONGEST_SPAN, "pattern": f"^{_DURATION}$"},
    "range": {**_AMOUNT, "pattern": rf"^{_DURATION}(?:\.\.{_DURATION})?$"},
    "distribution": {
        "anyOf": [
            _ref("range"),
            _pair(SECONDS.schema),
            *(
                _object(dict.fromkeys(keys, SECONDS.schema), keys)
                for keys in (["mean"], ["median", "p99"])
            ),
        ]
    },
    "percentage": {**_AMOUNT, "maximum": 1, "pattern": r"^\s*[0-9.]+%?\s*$"},
    "quantity": _AMOUNT,
}

LEAF_TYPES: dict[check.Check, ValueType] = {
    check.anything: ValueType("any value", {}),
    check.boolean: ValueType("boolean", {"type": "boolean"}),
    check.mapping: MAPPING,
    check.number: SECONDS,
    check.offset: NUMBER,
    check.string: STRING,
    check.strings: _map(STRING),
    check.which_node: ValueType("integer or string", {"type": ["integer", "string"], "minimum": 1}),
    durations.duration: _named("duration"),
    durations.moment: ValueType("timestamp", {"type": ["string", "number"]}),  # 20260329 is a date
    chance.span: _either(_named("duration"), _named("range"))._replace(schema=_ref("range")),
    chance.times: _named("distribution"),
    chance.share: _named("percentage"),
    chance.rate: _named("percentage"),
    table.changes: _map(_either(STRING, NULL)),
    table.patch: _either(MAPPING, _list(MAPPING)),
    load.curve: _either(_named("quantity"), _map(_named("quantity"))),
    profile.exits: _map(_either(_named("exit"), NULL)),
    profile._never_pull: _either(ValueType("boolean", {"type": "boolean"}), _list(STRING)),
    shape.amounts: _map(_named("quantity")),
    parse.release: ValueType(
        f'`"{parse.RELEASES[0]}"` to `"{parse.RELEASES[-1]}"`', {"enum": list(parse.RELEASES)}
    ),
    parse.version: ValueType("integer", {"enum": list(range(1, parse.VERSION + 1))}),
    # Programs can register kinds and controllers, so the schema cannot enumerate these.
    faults.resource: STRING,
    filters.resource: STRING,
    filters._node_name: STRING,
    filters.agent: STRING,
    filters.controller: STRING,
    load.reference: STRING,
    load.target: STRING,
}


def _arguments(closure: Any) -> Mapping[str, Any]:
    """Return the arguments that a check such as ``integer(0, 59)`` was built from."""
    return inspect.getclosurevars(closure).nonlocals


def _type_of(field: check.Check | ValueType) -> ValueType:
    if isinstance(field, ValueType):
        return field
    if field in LEAF_TYPES:
        return LEAF_TYPES[field]
    arguments = _arguments(field)
    match field.__qualname__.partition(".")[0]:
        case "integer":
            low, high = arguments["minimum"], arguments["maximum"]
            schema = {"type": "integer", "minimum": low}
            if high == math.inf:
                return ValueType(f"integer ≥ {low}", schema)
            return ValueType(f"integer, {low} to {high}", schema | {"maximum": high})
        case "choice":
            values = list(arguments["allowed"])
            return ValueType("one of " + ", ".join(f"`{v}`" for v in values), {"enum": values})
        case "optional":
            return _tolerating(_type_of(arguments["item"]), None)
        case "list_of":
            return _list(_type_of(arguments["item"]))
        case "one_or_list":
            item = _type_of(arguments["item"])
            return _either(item, _list(item)._replace(label="a list of such values"))
        case "record":
            for name, record in records().items():
                if record.fields is arguments["fields"]:
                    return _named(name)
    raise LookupError(f"add {field.__qualname__} to LEAF_TYPES or records() in {__file__}")


# ---- the parser's records


def _record(closure: Any, model: type[Any] | None = None) -> Record:
    arguments = _arguments(closure)
    if "item" in arguments:
        return _record(arguments["item"], model)
    return Record(arguments["fields"], arguments["needed"], model)


def _refined(fields: Mapping[str, Any], **types: ValueType) -> dict[str, Any]:
    """Narrow the types of keys that the parser validates in a second pass."""
    return {key: types.get(key, field) for key, field in fields.items()}


@cache
def records() -> dict[str, Record]:
    """Return every mapping of the format that has fixed keys."""
    top_level = _refined(
        parse.FIELDS,
        id=ValueType("string", {"type": "string", "pattern": f"^{parse.NAME.pattern}$"}),
        node=_tolerating(_named("node"), None),
        kubelet=_tolerating(_named("kubelet"), None),
        actions=_list(_named("action")),
        faults=_list(_named("fault")),
        load=_tolerating(_list(_named("load")), None),
        expect=_tolerating(_list(_named("assertion")), None, False, 0, "", {}),
    )
    assertion = _refined(
        expect.FIELDS,
        within=INTERVAL,
        always=_either(ValueType("`true`", {"const": True}), INTERVAL),
        atLeast=_either(NUMBER, _named("quantity")),
        atMost=_either(NUMBER, _named("quantity")),
        matches=STRING,
    )
    kubelet = _record(profile.profile_check(), profile.Behaviour)
    exit_ = _record(profile.EXIT, profile.Exit)
    found = {
        "scenario": Record(top_level, parse._REQUIRED, parse.Scenario),
        "node": Record(_refined(shape._FIELDS, labels=_map(_either(STRING, _list(STRING))))),
        "taint": _record(shape._FIELDS["taints"]),
        "taintChange": _record(table.TAINTS),
        "kubelet": kubelet,
        "override": _record(kubelet.fields["overrides"]),
        "match": _record(profile.MATCH),
        "exit": exit_,
        "condition": _record(exit_.fields["podConditions"]),
        "load": _record(load.ITEM, load.Load),
        "assertion": Record(assertion),
        **{f"{name}Filter": _record(field) for name, field in filters.FIELDS.items()},
    }
    for name, action in table.ACTIONS.items():
        if name not in faults.KINDS:
            fields = {"at": durations.duration, **action.fields}
            found[f"action.{name}"] = Record(fields, ("at", *action.required))
    for name, kind in faults.KINDS.items():
        fields = {faults.camel(f.name): f.metadata["check"] for f in dataclasses.fields(kind)}
        found[f"fault.{name}"] = Record(fields, faults.required_of(kind), kind)
    return found


def _defaults(model: type[Any] | None) -> dict[str, Any]:
    if model is None:
        return {}
    fields: Iterable[Any] = (
        dataclasses.fields(model)
        if dataclasses.is_dataclass(model)
        else msgspec.structs.fields(model)
    )
    return {
        faults.camel(field.name): field.default
        for field in fields
        if isinstance(field.default, int | float | str) and field.default != ""
    }


@cache
def descriptions() -> dict[str, Any]:
    """Return the contents of ``scenario_format.yaml``."""
    return dict(yaml.safe_load(DESCRIPTIONS.read_text(encoding="utf-8")))


def sections(docs: Mapping[str, Any]) -> dict[str, Section]:
    """Combine the parser's records with their descriptions.

    Raises:
        LookupError: A description is missing, or describes a key that the parser does not have.
    """
    found = {name: _section(name, record, docs) for name, record in records().items()}
    used = {(key.group, key.name) for section in found.values() for key in section.keys}
    for group, entry in docs.items():
        for key in entry.get("keys", ()):
            if (group, key) not in used:
                raise LookupError(f"{DESCRIPTIONS.name}: the parser has no key {group}.{key}")
    return found


def _section(name: str, record: Record, docs: Mapping[str, Any]) -> Section:
    entry = docs.get(name, {})
    if not entry.get("text"):
        raise LookupError(f"{DESCRIPTIONS.name}: {name} has no description")
    defaults, keys = _defaults(record.model), []
    groups = (name, *entry.get("shares", ()))
    for key, field in record.fields.items():
        group = next((g for g in groups if docs[g].get("keys", {}).get(key)), None)
        if group is None:
            raise LookupError(f"{DESCRIPTIONS.name}: {name}.{key} has no description")
        required = key in record.required
        default = None if required else defaults.get(key, docs[group].get("defaults", {}).get(key))
        keys.append(Key(key, _type_of(field), required, default, docs[group]["keys"][key], group))
    return Section(entry["text"], keys, entry.get("example", ""))


# ---- the schema


_EFFECT = {"required": ["effect"]}
_REMOVES = {"required": ["remove"], "properties": {"remove": {"const": True}}}
_CONDITIONAL_KEYS: dict[str, Schema] = {
    "apply": {"oneOf": [{"required": ["object"]}, {"required": ["files"]}]},
    "addNode": {"allOf": [{"properties": {"taints": {"items": _EFFECT}}}]},
    "taintNode": {
        "anyOf": [_REMOVES, {"properties": {"taints": {"items": {"anyOf": [_EFFECT, _REMOVES]}}}}]
    },
}
"""The keys of actions that `check_action` requires depending on other keys."""


def _definition(section: Section, **tag: str) -> Schema:
    properties: Schema = {key: {"const": value} for key, value in tag.items()}
    for key in section.keys:
        # Draft 7 ignores the siblings of $ref.
        value = {"allOf": [key.type.schema]} if "$ref" in key.type.schema else key.type.schema
        default = {} if key.default is None else {"default": key.default}
        properties[key.name] = {"description": key.description, **value, **default}
    required = [key.name for key in section.keys if key.required]
    rules = _CONDITIONAL_KEYS.get(tag.get("do", ""), {})
    return {"description": section.description, **_object(properties, required), **rules}


def _tagged_union(tag: str, variants: Mapping[str, Section]) -> Schema:
    """Select a variant with if/then, so that editors report only that variant's errors."""
    return {
        "type": "object",
        "required": [tag],
        "properties": {tag: {"enum": list(variants)}},
        "allOf": [
            {
                "if": {"required": [tag], "properties": {tag: {"const": name}}},
                "then": _definition(section, **{tag: name}),
            }
            for name, section in variants.items()
        ],
    }


def variants_of(found: Mapping[str, Section], kind: str) -> dict[str, Section]:
    """Return the sections of all actions or all faults, by name."""
    return {name.partition(".")[2]: s for name, s in found.items() if name.startswith(f"{kind}.")}


def _as_action(fault: Section) -> Section:
    keys = [
        key._replace(required=True, default=None) if key.name == "at" else key
        for key in fault.keys
        if key.name != "afterWrite"
    ]
    return fault._replace(keys=keys)


def schema_text() -> str:
    """Return the JSON Schema as it is shipped."""
    found = sections(descriptions())
    definitions = {name: _definition(s) for name, s in found.items() if "." not in name}
    all_faults = variants_of(found, "fault")
    all_actions = variants_of(found, "action") | {n: _as_action(s) for n, s in all_faults.items()}
    schema = {
        "$schema": "http://json-schema.org/draft-07/schema#",
        "$comment": "Generated by tools/scenario_schema.py; do not edit.",
        "title": "kcm-lite scenario",
        **definitions.pop("scenario"),
        "definitions": {
            **NAMED_TYPES,
            **definitions,
            "action": _tagged_union("do", all_actions),
            "fault": _tagged_union("fault", all_faults),
        },
    }
    return json.dumps(schema, indent=1) + "\n"
