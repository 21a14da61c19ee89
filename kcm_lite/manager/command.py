"""Turn command-line arguments into a completed config, following upstream's steps.

See: chapter *Options in depth*; upstream ``NewControllerManagerCommand``.
"""

from collections.abc import Mapping, Sequence
from copy import copy
from dataclasses import dataclass, replace
from datetime import datetime

from kcm_lite.api.golang import quote
from kcm_lite.manager.checks import check_logs, feature_gates
from kcm_lite.manager.config import CompletedConfig, complete, new_config
from kcm_lite.manager.featuregates import TODAY, FeatureGates, open_gates, text_of
from kcm_lite.manager.flags import Flag, FlagError, flags_of, help_lines, parse
from kcm_lite.manager.groups import KubeControllerManagerOptions
from kcm_lite.manager.options import NAME, new_options
from kcm_lite.manager.registry import disabled_by_default, known_names, new_controller_descriptors
from kcm_lite.manager.validation import InvalidOptions, Problem


@dataclass(frozen=True)
class ParsedCommand:
    """The result of parsing the command line: lines to print, or a config to run with."""

    lines: Sequence[str] = ()
    config: CompletedConfig | None = None


def answer(
    args: Sequence[str],
    *,
    now: datetime,
    columns: int = 0,
    usage: Sequence[str] = (),
    more: Mapping[str, Flag] | None = None,
) -> ParsedCommand:
    """Parse and validate the command line.

    Flags are checked first, then positional arguments, versions and feature gates, logging options,
    and finally all other options.

    Args:
        args: The arguments after the command name.
        now: The current time, used for the validity period of a generated certificate.
        columns: The terminal width, or 0 if unknown.
        usage: Lines to print at the top of the help.
        more: Additional flags defined by the caller. The help does not list them.

    Raises:
        FlagError: A flag cannot be parsed.
        InvalidOptions: The options are invalid. Nothing has been started.
    """
    options = new_options()
    flags = flags_of(options)
    rest = parse({**flags, **(more or {})}, args, normalize=True)
    if options.global_flags.help:
        return ParsedCommand([*usage, *help_lines(flags, columns, _names())])
    if any(rest):
        words = " ".join(map(quote, rest))
        raise FlagError(f"{quote(NAME)} does not take any arguments, got [{words}]")
    try:
        gates = feature_gates(options)
        if options.global_flags.version != "false":
            return ParsedCommand([_version(options)])
        check_logs(options, gates)
        config = new_config(options, now=now)
        config._given_flags = {name: copy(flag.value) for name, flag in flags.items() if flag.given}
        return ParsedCommand(config=complete(config))
    except InvalidOptions as error:
        raise InvalidOptions(_with_value(p, flags[p.flag]) for p in error.problems) from None


def _with_value(problem: Problem, flag: Flag) -> Problem:
    """Attach the flag's command-line value to a problem."""
    given = flag.given if flag.setting.kind.join else flag.given[-1:]
    return replace(problem, value=",".join(given) or flag.default)


def _version(options: KubeControllerManagerOptions) -> str:
    """Return the ``--version`` output: the implemented release, unless the flag overrides it."""
    requested, release = options.global_flags.version, f"v{text_of(TODAY)}"
    if requested == "raw":
        major, minor = TODAY
        return f'version.Info{{Major:"{major}", Minor:"{minor}", GitVersion:"{release}"}}'
    return f"Kubernetes {requested if requested.startswith('v') else release}"


def _names() -> dict[str, str]:
    """Return the lists of controllers and configurable feature gates to append to the help."""
    off = ", ".join(disabled_by_default(new_controller_descriptors()))
    controllers = f". All controllers: {', '.join(known_names().known)}. Disabled-by-default: {off}"
    gates = ", ".join(open_gates(FeatureGates()))
    return {"controllers": controllers, "feature-gates": f": {gates}"}
