"""Command-line flag parsing and help output, modelled on ``spf13/pflag``.

>>> from kcm_lite.manager.options import new_options
>>> options = new_options()
>>> parse(flags_of(options), ["--concurrent-replicaset-syncs=3"])
[]
>>> options.replica_set_controller.concurrent_rs_syncs
3
"""

import textwrap
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from kcm_lite.api.golang import quote
from kcm_lite.manager.groups import SECTIONS
from kcm_lite.manager.settings import Group, Setting
from kcm_lite.util.spelling import closest


@dataclass(slots=True)
class Flag:
    """A flag, bound to the field that it sets.

    Attributes:
        default: The value before the command line was parsed.
        given: The values from the command line, one per occurrence of the flag.
    """

    group: Group
    setting: Setting[Any]
    default: str
    given: tuple[str, ...] = ()

    @property
    def value(self) -> Any:
        """The field's current value."""
        return getattr(self.group, self.setting.name)

    def set(self, text: str) -> None:
        """Parse a value and set the field. Repeating a list flag appends to the list.

        Raises:
            ValueError: The string is not a valid value for this flag.
        """
        kind, value = self.setting.kind, self.setting.kind.parse(text)
        if self.given and kind.join:
            value = kind.join(self.value, value)
        setattr(self.group, self.setting.name, value)
        self.given += (text,)


def flags_of(options: Group) -> dict[str, Flag]:
    """Return a group's flags by name, using the current values as their defaults."""
    return {
        setting.flag: Flag(group, setting, setting.kind.format(getattr(group, setting.name)))
        for group, setting in options.walk()
        if setting.flag
    }


class FlagError(ValueError):
    """The command line cannot be parsed.

    Attributes:
        hint: A "did you mean" suggestion, or an empty string if there is no close match.
    """

    def __init__(self, message: str, hint: str = "") -> None:
        super().__init__(message)
        self.hint = hint


def nearest(word: str, words: Sequence[str], prefix: str = "") -> str:
    """Return ``did you mean X?`` for the closest match in ``words``, or an empty string."""
    close = closest(word.lower(), words)
    return f"did you mean {prefix}{close}?" if close else ""


def parse(flags: Mapping[str, Flag], args: Sequence[str], *, normalize: bool = False) -> list[str]:
    """Parse the command line and set the fields that its flags are bound to.

    Args:
        flags: The flags by name.
        args: The command line, such as ``["--v=2", "--kube-api-qps", "50"]``.
        normalize: Treat ``_`` in flag names as ``-``. Upstream's command does this, but a plain
            flag set does not.

    Returns:
        The positional arguments.

    Raises:
        FlagError: A flag is unknown, or its value is missing or invalid. Earlier flags have already
            been applied.
    """
    names = {(name.replace("_", "-") if normalize else name): f for name, f in flags.items()}
    shorts = {flag.setting.short: flag for flag in flags.values() if flag.setting.short}
    rest = list(args)
    out: list[str] = []
    while rest:
        arg = rest.pop(0)
        if arg == "--":
            return out + rest
        if arg.startswith("--"):
            _parse_long(names, arg, rest, normalize)
        elif arg.startswith("-") and arg != "-":
            _parse_short(shorts, arg[1:], rest)
        else:
            out.append(arg)
    return out


def _parse_long(names: Mapping[str, Flag], arg: str, rest: list[str], normalize: bool) -> None:
    name, equals, text = arg[2:].partition("=")
    if not name or name[0] == "-":
        raise FlagError(f"bad flag syntax: {arg}")
    flag = names.get(name.replace("_", "-") if normalize else name)
    if flag is None:
        raise FlagError(f"unknown flag: --{name}", nearest(name, list(names), "--"))
    if not equals:
        text = _value(flag, rest, f"flag needs an argument: --{name}")
    _set(flag, text, name.replace("_", "-") if normalize else name)


def _parse_short(shorts: Mapping[str, Flag], letters: str, rest: list[str]) -> None:
    """Parse shorthand flags: ``-v=2``, ``-v2``, ``-v 2``, or several combined in one argument."""
    while letters:
        flag, where = shorts.get(letters[0]), f"'{letters[0]}' in -{letters}"
        if flag is None:
            raise FlagError(f"unknown shorthand flag: {where}")
        tail, letters = letters[1:], ""
        if tail.startswith("=") and len(tail) > 1:
            text = tail[1:]
        elif flag.setting.kind.bare:
            text, letters = flag.setting.kind.bare, tail
        else:
            text = tail or _value(flag, rest, f"flag needs an argument: {where}")
        _set(flag, text, flag.setting.flag)


def _value(flag: Flag, rest: list[str], problem: str) -> str:
    if flag.setting.kind.bare:
        return flag.setting.kind.bare
    if not rest:
        raise FlagError(problem)
    return rest.pop(0)


def _set(flag: Flag, text: str, name: str) -> None:
    try:
        flag.set(text)
    except ValueError as error:
        shown = f"-{flag.setting.short}, --{name}" if flag.setting.short else f"--{name}"
        raise FlagError(
            f"invalid argument {quote(text)} for {quote(shown)} flag: {error}"
        ) from None


# ---- help

LONG_NAMES = {"bool": "", "stringSlice": "strings", "float64": "float"}
"""Type names shown in the help, where they differ from pflag's type names."""

ZERO = {"", "0", "0s", "false"}


def help_lines(
    flags: Mapping[str, Flag], columns: int = 0, more: Mapping[str, str] | None = None
) -> list[str]:
    """Return the help text, with flags grouped by section and sorted by name.

    Args:
        flags: The flags by name.
        columns: The terminal width. Use 0 if it is unknown, which disables wrapping.
        more: Text to append to flag descriptions, keyed by flag name.
    """
    wrapper = textwrap.TextWrapper(
        columns, initial_indent=" " * 16, subsequent_indent=" " * 16, break_on_hyphens=False
    )
    out: list[str] = []
    for section in SECTIONS:
        inside = [f for f in flags.values() if f.setting.section == section]
        shown = sorted((f for f in inside if not f.setting.hidden), key=lambda f: f.setting.flag)
        width = max((len(_head(f)) for f in shown), default=0) + 3
        out += ["", f"{section[0].upper()}{section[1:]} flags:", ""] if shown else []
        for flag in shown:
            head, usage = _head(flag), _usage(flag) + (more or {}).get(flag.setting.flag, "")
            out += [head, *wrapper.wrap(usage)] if columns > 24 else [f"{head:{width}}{usage}"]
    return out


def _head(flag: Flag) -> str:
    setting, kind = flag.setting, flag.setting.kind
    short = f"-{setting.short}, " if setting.short else "    "
    name = LONG_NAMES.get(kind.name, kind.name)
    bare = f"[={kind.bare}]" if kind.bare and kind.name != "bool" else ""
    return f"  {short}--{setting.flag} {name}{bare}".rstrip()


def _usage(flag: Flag) -> str:
    kind, default = flag.setting.kind, flag.default
    if default in ZERO or (default == "[]" and kind.name in ("stringSlice", "int32Slice")):
        return flag.setting.help
    return f"{flag.setting.help} (default {quote(default) if kind.name == 'string' else default})"
