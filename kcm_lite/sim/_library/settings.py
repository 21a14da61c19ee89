"""Check the ``settings`` of a cluster, so that none is silently ignored."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from kcm_lite.controllers._setup.builtin import ALL_REGISTERED
from kcm_lite.manager._runtime.report import RecordedSettings
from kcm_lite.manager.flags import flags_of
from kcm_lite.manager.options import new_options
from kcm_lite.sim._arguments import warn
from kcm_lite.sim.input.check import BadInput, Problem, nearest

ARGUMENTS = {
    "kube-api-qps": "qps",
    "kube-api-burst": "burst",
    "controllers": "controllers",
    "emulated-version": "release",
    "feature-gates": "gates",
    "root-ca-file": "root_ca",
}
"""The manager's own flags, and the arguments of `Cluster` that take their place."""


class Settings(RecordedSettings):
    """Flag values. Numbers, durations and switches can be strings, as on the command line."""

    def __init__(self, given: Mapping[str, Any]) -> None:
        self._flags = flags_of(new_options())
        super().__init__(given)

    def __getitem__(self, flag: str) -> Any:
        value = super().__getitem__(flag)
        known = self._flags.get(flag)
        if not (known and isinstance(value, str) and isinstance(known.value, int | float)):
            return value
        try:
            return known.setting.kind.parse(value)
        except ValueError as error:
            raise BadInput([Problem(f"settings.{flag}", str(error))]) from None

    def warn_about_unused(self, controllers: Iterable[str]) -> None:
        """Warn about each setting that the built controllers have neither read nor registered."""
        registered = (ALL_REGISTERED[name] for name in controllers if name in ALL_REGISTERED)
        used = self.read.union(*(controller.flags for controller in registered))
        for key in self:
            if key not in used:
                warn(f'the setting "{key}" has no effect; {self._remedy(key, used)}')

    def _remedy(self, key: str, used: set[str]) -> str:
        flag = key.lstrip("-").replace("_", "-")
        in_sandbox = f'for the manager of a Sandbox, pass "--{flag}=..." to new_config'
        if flag in used:
            return f'write "{flag}"'
        if flag in ARGUMENTS:
            return f"use Cluster({ARGUMENTS[flag]}=...), or {in_sandbox}"
        if flag in self._flags:
            return f"none of this cluster's built-in controllers reads it; {in_sandbox}"
        hint = nearest(flag, sorted(used)) or "; if yours reads it later, register it with flags="
        return f"no controller has this flag{hint}"
