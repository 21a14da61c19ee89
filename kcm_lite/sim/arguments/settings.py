"""Check the ``settings`` of a cluster, so that none is silently ignored."""

from collections.abc import Collection, Mapping
from typing import Any

from kcm_lite.controllers.setup.builtin import ALL_BUILDS, ALL_REGISTERED
from kcm_lite.manager.flags import flags_of
from kcm_lite.manager.options import new_options
from kcm_lite.manager.startupreport import RecordedSettings
from kcm_lite.reconcile.lazy import LazyBuild
from kcm_lite.sim.arguments import warn
from kcm_lite.sim.input.check import BadInput, Problem, nearest
from kcm_lite.util.values import reject_nan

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
        reject_nan(given, "settings.")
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

    def warn_about_unused(self, controllers: Collection[str]) -> None:
        """Warn about each setting that the built controllers have neither read nor registered."""
        registered = (ALL_REGISTERED[name] for name in controllers if name in ALL_REGISTERED)
        used = self.read.union(*(controller.flags for controller in registered))
        # A user's controller can read any setting later, during a sync.
        has_own = not all(isinstance(ALL_BUILDS[name], LazyBuild) for name in controllers)
        for key in self:
            is_mistake = _flag_of(key) in used or _flag_of(key) in ARGUMENTS
            if key not in used and (is_mistake or not has_own):
                warn(f'the setting "{key}" has no effect; {self._remedy(key, used)}')

    def _remedy(self, key: str, used: set[str]) -> str:
        flag = _flag_of(key)
        in_sandbox = f'for the manager of a Sandbox, pass "--{flag}=..." to new_config'
        if flag in used:
            return f'write "{flag}"'
        if flag in ARGUMENTS:
            return f"use Cluster({ARGUMENTS[flag]}=...), or {in_sandbox}"
        if flag in self._flags:
            return f"none of this cluster's built-in controllers reads it; {in_sandbox}"
        return f"no controller has this flag{nearest(flag, sorted(used))}"


def _flag_of(key: str) -> str:
    return key.lstrip("-").replace("_", "-")
