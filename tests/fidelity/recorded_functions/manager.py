"""The tables of flags, controllers, arguments and feature gates.

They were recorded from OpenShift's build. What only that build has must be unknown here, and where
its answer is marked as not upstream's, ours must be that of an upstream release.
"""

from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Any

from kcm_lite.manager.checks import validate
from kcm_lite.manager.command import answer
from kcm_lite.manager.featuregates import FeatureGates, known_gates, text_of
from kcm_lite.manager.flags import FlagError, flags_of, parse
from kcm_lite.manager.groups import SECTIONS
from kcm_lite.manager.options import new_options
from kcm_lite.manager.registry import (
    KNOWN_NAMES,
    disabled_by_default,
    new_controller_descriptors,
)
from kcm_lite.manager.validation import InvalidOptions
from tests.fidelity.recorded_functions import Part

NOT_OURS = "service-ca-certificate-publisher-controller"
"""A controller of OpenShift's only."""
ADDED_SECTION = "disruption-controller"
"""The section of flags that 1.37 added."""
UNSET_VERSION = f"0.{2**64 - 1}"
"""The minor release before that of a build without a version."""
NOW = datetime(2026, 1, 15, 12, tzinfo=UTC)


def equal(label: str, want: Any, got: Any) -> Part:
    """A part whose values are there."""
    return label, lambda: want, lambda: got


def options(data: dict[str, Any]) -> Iterator[Part]:
    """Take the table of options apart: sections, flags, controllers, arguments."""
    yield equal("sections", data["flag_sections"], [s for s in SECTIONS if s != ADDED_SECTION])
    ours = {f"--{name}": _flag(flag) for name, flag in flags_of(new_options()).items()}
    ours = {flag: row for flag, row in ours.items() if row["section"] != ADDED_SECTION}
    for row in data["flags"]:
        if row["openshift_only"]:
            yield _refused([f"{row['flag']}=true"], f"unknown flag: {row['flag']}")
        else:
            want = {key: row[key] for key in row if key not in ("flag", "summary")}
            yield equal(row["flag"], want, ours.pop(row["flag"], None))
    # The binary has these flags, but the recorded options were built without the JSON log format.
    yield equal("further flags", [], [flag for flag in ours if not flag.startswith("--log-json-")])
    yield from _controllers(data)
    for case in data["argument_cases"]:
        yield from _arguments(case)


def _flag(flag: Any) -> dict[str, Any]:
    setting = flag.setting
    return {
        "section": setting.section,
        "type": setting.kind.name,
        "default": flag.default,
        "no_opt_default": setting.kind.bare,
        "shorthand": setting.short,
        "hidden": setting.hidden,
        "deprecated": setting.hidden,
        "openshift_only": False,
    }


def _controllers(data: dict[str, Any]) -> Iterator[Part]:
    ours = new_controller_descriptors()
    names = [name for name in data["known_controllers"] if name != NOT_OURS]
    aliases = {old: new for old, new in data["controller_aliases"].items() if new != NOT_OURS}
    off = data["controllers_disabled_by_default"]
    yield equal("known controllers", names, KNOWN_NAMES.known)
    yield equal("aliases", aliases, KNOWN_NAMES.aliases)
    yield equal("disabled by default", off, disabled_by_default(ours))
    for row in data["controller_descriptors"]:
        name = row["name"]
        if name == NOT_OURS:
            why = f'"{name}" is not in the list of known controllers'
            yield _refused([f"--controllers={name}"], why)
            continue
        descriptor = ours[name]
        got = {
            "name": descriptor.name,
            "aliases": descriptor.aliases,
            "required_feature_gates": descriptor.required_feature_gates,
            "disabled_by_default": descriptor.disabled_by_default,
            "cloud_provider_controller": descriptor.cloud_provider,
            "requires_special_handling": descriptor.special_handling,
        }
        yield equal(name, row, got)


def _arguments(case: dict[str, Any]) -> Iterator[Part]:
    args, label = case["args"], " ".join(case["args"])
    if "openshift_deviation" in case or "artifact" in case:
        yield f"release {label}", lambda: _released(case), lambda: _command(args)["message"]
        return
    if case["out"] is not None:
        yield label, lambda: _parsed(case), lambda: _stages(args)
    yield f"command {label}", lambda: _without_panic(case["command"]), lambda: _command(args)


def _refused(args: list[str], why: str) -> Part:
    """A part of what only OpenShift has."""
    return " ".join(args), lambda: why, lambda: _command(args)["message"]


def _released(case: dict[str, Any]) -> str | None:
    """What a release says where the recorded build says something else; None: it accepts it."""
    note: str = case.get("openshift_deviation", "")
    if note:
        return note.removeprefix("plain upstream answers: ").partition(" (")[0]
    if case["artifact"].endswith("the released binary accepts it"):
        return None
    message: str = case["command"]["message"]
    return message.replace(UNSET_VERSION, "1.35")


def _parsed(case: dict[str, Any]) -> dict[str, Any]:
    """What the option structs say; the command replaces klog's own --vmodule, and its words."""
    replaced = any(arg.startswith("--vmodule") for arg in case["args"])
    return {**case["out"], "error": case["command"]["message"]} if replaced else {**case["out"]}


def _stages(args: list[str]) -> dict[str, Any]:
    """What the option structs say: an error of parsing, an error of validation, or nothing."""
    ours = new_options()
    try:
        rest = parse(flags_of(ours), args)
        validate(ours, KNOWN_NAMES)
    except FlagError as error:
        return {"stage": "parse", "error": str(error)}
    except InvalidOptions as error:
        return {"stage": "validate", "error": str(error)}
    return {"stage": None, "error": None} | ({"positional": rest} if rest else {})


def _command(args: list[str]) -> dict[str, Any]:
    """What the command says before it runs; recorded without a port, so that needs no file."""
    try:
        answer(["--secure-port=0", *args], now=NOW)
    except (FlagError, InvalidOptions) as error:
        return {"exit_code": 1, "message": str(error)}
    return {"exit_code": None, "message": None}


def _without_panic(want: dict[str, Any]) -> dict[str, Any]:
    """Durations of the election that upstream's process dies of are refused by ours."""
    if want["exit_code"] != 2:
        return want
    message = want["message"].removeprefix("panic: ").removesuffix(" [recovered, repanicked]")
    return {"exit_code": 1, "message": message}


def feature_gates(data: dict[str, Any]) -> Iterator[Part]:
    """Take the table of gates apart."""
    today = FeatureGates()
    known = {n: gate for n, gate in known_gates().items() if gate.specs[0].since <= today.release}
    for name, row in (data["gates_used_by_controllers"] | data["all_gates"]).items():
        if row.get("openshift_only"):
            yield _refused([f"--feature-gates={name}=true"], f"unrecognized feature gate: {name}")
            continue
        gate = known.pop(name)
        specs = [
            {
                "since": text_of(spec.since),
                "stage": spec.stage,
                "default": spec.default,
                "locked_to_default": spec.locked,
            }
            for spec in gate.specs
            if spec.since <= today.release
        ]
        got = {"specs": specs, "enabled_1_36": today.enabled(name), "depends_on": gate.needs}
        yield equal(name, {key: row[key] for key in got}, got)
    yield equal("further gates", [], list(known))


TABLES = {"options": options, "feature_gates": feature_gates}
