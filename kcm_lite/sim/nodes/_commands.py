"""Determine how a trivial command ends, without executing it.

A command is trivial if it consists only of ``true``, ``false``, ``exit``, ``sleep`` and ``echo``.
In a shell script, these can be joined by ``;``, ``&&``, ``||`` and line breaks.
"""

from __future__ import annotations

import math
import re
import shlex
from collections.abc import Sequence
from typing import NamedTuple

from kcm_lite.sim.input.durations import LONGEST_SPAN, UNITS

SHELLS = frozenset({"sh", "bash", "ash", "dash"})
SHELL_OPTIONS = re.compile(r"-[ceuxl]+")
INTERVAL = re.compile(r"([0-9]+\.?[0-9]*|\.[0-9]+|inf|infinity)([smhd]?)")

# Pipes, redirection, substitution, subshells and background jobs do not match.
TOKEN = re.compile(
    r"""[ \t]+ | \#[^\n]* | (?P<operator> && | \|\| | [;\n] )
    | (?P<word> (?: [^\s;&|<>()`'"\\] | '[^']*' | "(?: [^"`\\$] | \$(?!\() )*+" )++ )""",
    re.VERBOSE,
)


class Result(NamedTuple):
    """A command's run time in seconds, which can be infinite, and its exit code."""

    seconds: float
    code: int


def interpret(argv: Sequence[str]) -> Result | None:
    """Return the result of a command line, or None if it is not trivial."""
    if not argv or _program(argv) not in SHELLS:
        result = _simple(argv, 0)
    else:
        options = ""
        for word in argv[1:]:
            if not SHELL_OPTIONS.fullmatch(word):
                break
            options += word
        else:
            return None  # an interactive shell
        result = _script(word, errexit="e" in options) if "c" in options else None
    return Result(math.inf, 0) if result and result.seconds > LONGEST_SPAN else result


def _program(argv: Sequence[str]) -> str:
    return re.sub(r"^(/usr)?/bin/", "", argv[0])


def _simple(argv: Sequence[str], status: int) -> Result | None:
    """Interpret one command. ``status`` is the exit code of the previous one."""
    match [_program(argv), *argv[1:]] if argv else []:
        case ["true" | ":" | "echo", *_]:
            return Result(0.0, 0)
        case ["false", *_]:
            return Result(0.0, 1)
        case ["exit"]:
            return Result(0.0, status)
        case ["exit", code] if re.fullmatch(r"[0-9]{1,9}", code):
            return Result(0.0, int(code) % 256)
        case ["sleep", *intervals] if intervals:
            found = [m for text in intervals if (m := INTERVAL.fullmatch(text))]
            if len(found) == len(intervals):
                return Result(sum(float(m[1]) * UNITS[m[2] or "s"] for m in found), 0)
    return None


def _script(text: str, *, errexit: bool) -> Result | None:
    """Interpret a shell script. With ``errexit``, it stops at the first unhandled failure."""
    commands = _split(text)
    if commands is None:
        return None
    seconds, status = 0.0, 0
    for i, (operator, argv) in enumerate(commands):
        if (operator == "&&" and status) or (operator == "||" and not status):
            continue
        if argv[0] == "set" and len(argv) == 2 and SHELL_OPTIONS.fullmatch(argv[1]):
            errexit, status = errexit or "e" in argv[1], 0
            continue
        if (result := _simple(argv[1:] if argv[0] == "exec" else argv, status)) is None:
            return None
        seconds, status = seconds + result.seconds, result.code
        handled = i + 1 < len(commands) and commands[i + 1][0] in ("&&", "||")
        if argv[0] in ("exit", "exec") or seconds == math.inf:
            break
        if errexit and status and not handled:
            break
    return Result(seconds, status)


def _split(text: str) -> list[tuple[str, list[str]]] | None:
    """Return each command with the operator before it, or None for any other syntax."""
    commands: list[tuple[str, list[str]]] = [(";", [])]
    position = 0
    while position < len(text):
        if (token := TOKEN.match(text, position)) is None:
            return None
        position = token.end()
        if token["word"]:
            commands[-1][1].extend(shlex.split(token["word"]))
        elif token["operator"] and commands[-1][1]:
            commands.append((token["operator"], []))
        elif token["operator"] not in (None, "\n"):
            return None
    if commands[-1][0] in ("&&", "||") and not commands[-1][1]:
        return None
    return [command for command in commands if command[1]]
