# Generated from book/kubernetes/04_controller_selection.ipynb by tools/tangle.py; edit it there.

"""Feature gates: their defaults in each release, and overrides from ``--feature-gates``.

``feature_gates.json`` lists every gate of v1.36 and v1.37, but none that was removed earlier.

See: chapter *Controller selection and feature gates*; upstream
``k8s.io/component-base/featuregate`` and ``pkg/features``.
"""

import json
import re
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from functools import cache
from importlib.resources import files
from typing import NamedTuple

from kcm_lite.api.golang import aggregate, parse_bool, quote
from kcm_lite.api.kinds.catalog import CURRENT_RELEASE, NEWEST_RELEASE

# %% book/kubernetes/04_controller_selection.ipynb#782f697f
Release = tuple[int, int]
"""A minor release, such as ``(1, 36)``."""

TODAY: Release = CURRENT_RELEASE
PRE_ALPHA = "PRE-ALPHA"
"""The stage of a gate in releases that predate it."""


class Spec(NamedTuple):
    """A gate's stage and default, starting with a given release."""

    since: Release
    stage: str
    default: bool
    locked: bool = False


class Gate(NamedTuple):
    """A gate's history, oldest release first, and the gates that it depends on."""

    specs: tuple[Spec, ...]
    needs: tuple[str, ...] = ()

    def at(self, release: Release) -> Spec:
        """Return the gate's stage and default in the given release."""
        found = [spec for spec in self.specs if spec.since <= release]
        return found[-1] if found else Spec((0, 0), PRE_ALPHA, False)


# %% book/kubernetes/04_controller_selection.ipynb#6b577588
VERSION = re.compile(r"\s*v?([0-9]+(?:\.[0-9]+)*).*", re.DOTALL)


def parse_version(text: str) -> tuple[int, ...]:
    """Parse a version such as ``1.36`` or ``v1.36.2``.

    Raises:
        ValueError: The string is not a valid version. The message matches upstream.
    """
    found = VERSION.fullmatch(text)
    if not found:
        raise ValueError(f"could not parse {quote(text)} as version")
    numbers = found[1].split(".")
    if len(numbers) < 2:
        raise ValueError(f"illegal version string {quote(text)}")
    if len(numbers[0]) > 1 and numbers[0][0] == "0":
        part = quote(numbers[0])
        raise ValueError(f"illegal zero-prefixed version component {part} in {quote(text)}")
    return tuple(map(int, numbers))


def text_of(release: Release) -> str:
    """Format a release as a string such as ``1.36``."""
    return f"{release[0]}.{release[1]}"


# %% book/kubernetes/04_controller_selection.ipynb#fa3d7a35
def parse_release(text: str) -> Release:
    """Parse a version and return its major and minor numbers."""
    major, minor, *_ = parse_version(text)
    return major, minor


def read_gate(row: str) -> Gate:
    """Parse a gate's history, such as ``1.21 ALPHA off, 1.22 BETA on locked; needs Other``."""
    lifecycle, _, needs = row.partition("; needs ")
    words = [step.split() for step in lifecycle.split(", ")]
    specs = [Spec(parse_release(w[0]), w[1], w[2] == "on", "locked" in w) for w in words]
    return Gate(tuple(specs), tuple(needs.split()))


@cache
def known_gates() -> Mapping[str, Gate]:
    """Return the gates by name, including some removed ones."""
    rows = json.loads(files(__spec__.parent).joinpath("feature_gates.json").read_text("utf-8"))
    return {name: read_gate(row) for name, row in rows.items()}


# %% book/kubernetes/04_controller_selection.ipynb#0f0cc842
ALL = {"ALPHA": "AllAlpha", "BETA": "AllBeta"}


@dataclass(frozen=True)
class FeatureGates:
    """The defaults of a release plus overrides. Invalid overrides raise ``GateError``.

    ``minimum`` is the minimum compatibility version, which is used only in error messages.
    """

    release: Release = TODAY
    settings: Mapping[str, bool] = field(default_factory=dict)
    minimum: Release = (1, 35)

    def __post_init__(self) -> None:
        if problems := find_refusals(self):
            raise GateError(problems)

    @classmethod
    def for_release(cls, release: str, settings: Mapping[str, bool] | None = None) -> FeatureGates:
        """Return the gates of a release up to v1.37, with optional overrides."""
        major, minor = parse_release(release)
        if not (1, 0) <= (major, minor) <= NEWEST_RELEASE:
            raise ValueError(f"release {release} is not between [1.0, {text_of(NEWEST_RELEASE)}]")
        return cls((major, minor), settings or {}, (major, max(minor - 1, 0)))

    def enabled(self, name: str) -> bool:
        """Whether a gate is on; an unknown name raises ``KeyError``."""
        spec = known_gates()[name].at(self.release)
        if name in self.settings:
            return self.settings[name]
        if spec.stage in ALL:  # AllAlpha and AllBeta set every gate of their stage
            return self.settings.get(ALL[spec.stage], spec.default)
        return spec.default

    def since(self, release: str) -> bool:
        """Whether the emulated version is ``release`` or later. Use this for ungated changes."""
        return self.release >= parse_release(release)

    def set(self, text: str) -> FeatureGates:
        """Return a copy with the overrides from a ``--feature-gates`` value applied."""
        return replace(self, settings={**self.settings, **parse_settings(text)})


# %% book/kubernetes/04_controller_selection.ipynb#fb5da1bb
class GateError(ValueError):
    """The feature gate settings are invalid.

    Attributes:
        problems: The error messages, which match upstream.
    """

    def __init__(self, problems: list[str]) -> None:
        super().__init__(aggregate(problems))
        self.problems = tuple(problems)


def parse_settings(text: str) -> dict[str, bool]:
    """Parse a string such as ``A=true,B=false``.

    Raises:
        GateError: An entry has a missing or non-boolean value.
    """
    out = {}
    for part in filter(None, text.split(",")):
        name, equals, value = (p.strip() for p in part.partition("="))
        if not equals:
            raise GateError([f"missing bool value for {name}"])
        try:
            out[name] = parse_bool(value)
        except ValueError as error:
            raise GateError([f"invalid value of {name}={value}, err: {error}"]) from None
    return out


# %% book/kubernetes/04_controller_selection.ipynb#3a08e043
def find_refusals(gates: FeatureGates) -> list[str]:
    """Validate the feature gate settings and return the error messages."""
    known, problems = known_gates(), []
    for name, value in gates.settings.items():
        spec = known[name].at(gates.release) if name in known else None
        what = f"cannot set feature gate {name} to {str(value).lower()}, feature is"
        if spec is None or spec.stage == "REMOVED":
            problems.append(f"unrecognized feature gate: {name}")
        elif spec.locked and value != spec.default:
            problems.append(f"{what} locked to {str(spec.default).lower()}")
        elif spec.stage == PRE_ALPHA:
            problems.append(
                f"{what} PreAlpha at emulated version {text_of(gates.release)}, "
                f"min compatibility version {text_of(gates.minimum)}"
            )
    for name, gate in {} if problems else known.items():
        missing = [need for need in gate.needs if not gates.enabled(need)]
        if missing and gates.enabled(name):
            text = f"{name} is enabled, but depends on features that are disabled"
            problems.append(f"{text}: [{' '.join(missing)}]")
    return problems


def open_gates(gates: FeatureGates) -> list[str]:
    """List the alpha and beta gates with their stages and defaults, as shown by ``--help``."""
    found = ((name, gate.at(gates.release)) for name, gate in known_gates().items())
    return [
        f"{name}=true|false ({spec.stage} - default={str(spec.default).lower()})"
        for name, spec in found
        if spec.stage in ALL
    ]
