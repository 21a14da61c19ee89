"""Determine how a trivial command ends, without executing it.

A command is trivial if it runs only ``true``, ``false``, ``exit``, ``sleep``, ``echo`` and
``test``. In a script, these can be joined by ``;``, ``&&``, ``||``, line breaks and ``if``.
Version 2 of the scenario format adds ``!``, and the commands and redirections in `printing`.
A command of more than `MAX_LENGTH` characters is never trivial.
"""

from __future__ import annotations

import math
import operator
import re
from collections.abc import Sequence
from contextlib import suppress
from functools import lru_cache
from itertools import dropwhile
from typing import NamedTuple

from kcm_lite.sim.input.durations import LONGEST_SPAN, UNITS
from kcm_lite.sim.kubelet.shell.expansion import (
    MAX_LENGTH,
    PLAIN,
    Variables,
    expand_word,
    expanded_length,
    may_abort,
)
from kcm_lite.sim.kubelet.shell.printing import only_prints
from kcm_lite.sim.kubelet.shell.script import If, Script, parse

SHELLS = frozenset({"sh", "bash", "ash", "dash"})
SHELL_OPTIONS = re.compile(r"-[ceuxl]+")
SET_OPTIONS = re.compile(r"set( -[eux]+| -[eux]*o pipefail)+")
INTERVAL = re.compile(r"([0-9]++\.?[0-9]*|\.[0-9]+|inf|infinity)([smhd]?)")

NUMBER = re.compile(r"-?(0|[1-9][0-9]{0,17})")
COMPARISONS = {f"-{name}": getattr(operator, name) for name in ("eq", "ne", "lt", "le", "gt", "ge")}


class Result(NamedTuple):
    """A command's run time in seconds, which can be infinite, and its exit code."""

    seconds: float
    code: int


def interpret(
    argv: Sequence[str], variables: Variables | None = None, version: int = 2
) -> Result | None:
    """Return the result of a command line, or None if it is not trivial.

    Without ``variables``, the environment is unknown, and is assumed to have what a script needs.
    """
    if sum(map(len, argv)) + len(argv) > MAX_LENGTH:
        return None
    if found := script_of(argv):
        known = None if variables is None else (*variables.items(), *_positional_parameters(argv))
        result = _run(*found, known, version)
    else:
        result = _simple(argv, 0, version)
    return Result(math.inf, 0) if result and result.seconds > LONGEST_SPAN else result


def script_of(argv: Sequence[str]) -> tuple[str, bool] | None:
    """Return the script of ``sh -c`` and whether ``-e`` is set, or None for another command."""
    options = ""
    for word in argv[1:] if argv and program_of(argv) in SHELLS else ():
        if not SHELL_OPTIONS.fullmatch(word):
            script = f"set -u\n{word}" if "u" in options else word
            return (script, "e" in options) if "c" in options else None
        options += word
    return None


def _positional_parameters(argv: Sequence[str]) -> list[tuple[str, str]]:
    """Return the arguments of ``sh -c`` as variables that are set, but stay unexpanded."""
    _script, *arguments = dropwhile(SHELL_OPTIONS.fullmatch, argv[1:])
    return [(str(i), f"${i}" if value else "") for i, value in enumerate(arguments)]


@lru_cache(maxsize=128)  # every pod of a template has the same probes and hooks
def _run(
    script: str, errexit: bool, variables: tuple[tuple[str, str], ...] | None, version: int
) -> Result | None:
    environment = None if variables is None else dict(variables)
    return Shell(environment, errexit=errexit, version=version).run(script)


def program_of(argv: Sequence[str]) -> str:
    """Return the name of a command's program, without a standard directory."""
    return re.sub(r"^(/usr)?/bin/", "", argv[0])


def _simple(argv: Sequence[str], status: int, version: int) -> Result | None:
    """Interpret one command. ``status`` is the exit code of the previous one."""
    match [program_of(argv), *argv[1:]] if argv else []:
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
        case ["test", *operands] | ["[", *operands, "]"] | ["[[", *operands, "]]"]:
            if (holds := _test(operands)) is not None:
                return Result(0.0, int(not holds))
        case [program, *arguments] if version > 1 and only_prints(program, arguments):
            return Result(0.0, 0)
    return None


def _test(operands: list[str]) -> bool | None:
    """Compare numbers or strings. Tests of files depend on the image."""
    if not all(word == "!=" or PLAIN.fullmatch(word) for word in operands):
        return None
    match operands:
        case ["-z" | "-n" as kind, text]:
            return bool(text) == (kind == "-n")
        case [a, "=" | "==" | "!=" as kind, b]:
            return (a != b) == (kind == "!=")
        case [a, kind, b] if kind in COMPARISONS and NUMBER.fullmatch(a) and NUMBER.fullmatch(b):
            return bool(COMPARISONS[kind](int(a), int(b)))
    return None


class _Exited(Exception):
    """The shell has ended, or never continues."""


class NotTrivial(Exception):
    """The script has reached a command whose result depends on the image."""


class Shell:
    """Interprets one script. With ``errexit``, it stops at the first unhandled failure."""

    def __init__(self, variables: Variables | None, *, errexit: bool, version: int = 2) -> None:
        self._environment = dict(variables or {})
        self._variables = {name: v for name, v in self._environment.items() if PLAIN.fullmatch(v)}
        self._checks_variables = variables is not None and version > 1
        self._errexit = errexit
        self._nounset = False
        self._needs_variable = False
        self._version = version
        self._seconds, self._status = 0.0, 0

    def run(self, text: str) -> Result | None:
        """Return a script's result, or None if it is not trivial."""
        if expanded_length(text, self._variables) > MAX_LENGTH:
            return None
        if (script := parse(text, self._version)) is None:
            return None
        try:
            with suppress(_Exited):
                self._list(script, handled=False)
            if self._needs_variable and not self._status and self._seconds < math.inf:
                # Only the image could supply the variable, so this success is an assumption.
                self._seconds += self.unknown([":"], handled=False).seconds
        except NotTrivial:
            return None
        return Result(self._seconds, self._status)

    def unknown(self, argv: list[str], *, handled: bool) -> Result:
        """Return the result of a command that depends on the image, which a subclass can assume."""
        raise NotTrivial

    def _list(self, script: Script, *, handled: bool) -> None:
        """Run commands in turn. ``handled`` means that the caller tests their exit code."""
        for i, (joiner, command) in enumerate(script):
            if (joiner == "&&" and self._status) or (joiner == "||" and not self._status):
                continue
            tested = handled or (i + 1 < len(script) and script[i + 1][0] in ("&&", "||"))
            if isinstance(command, If):
                self._if(command, handled=tested)
            elif command[0] == "!" and self._version > 1:
                self._command(command[1:], handled=True)
                self._status = int(not self._status)
            else:
                self._command(command, handled=tested)

    def _if(self, command: If, *, handled: bool) -> None:
        for condition, body in command.branches:
            self._list(condition, handled=True)
            if not self._status:
                self._list(body, handled=handled)
                return
        if command.otherwise:
            self._list(command.otherwise, handled=handled)
        else:
            self._status = 0

    def _command(self, words: list[str], *, handled: bool) -> None:
        argv: list[str] = []
        for word in words:
            if (expanded := expand_word(word, self._variables)) is None:
                raise NotTrivial
            argv += expanded
            if self._checks_variables and may_abort(word, self._environment, nounset=self._nounset):
                self._needs_variable = True
        if argv[:1] == ["set"]:
            self._nounset |= any(word.startswith("-") and "u" in word for word in argv)
        if argv[:1] == ["set"] and len(argv) == 2 and SHELL_OPTIONS.fullmatch(argv[1]):
            self._errexit, self._status = self._errexit or "e" in argv[1], 0
            return
        if self._version > 1 and (SET_OPTIONS.fullmatch(" ".join(argv)) or argv == ["exec"]):
            self._errexit |= any(word.startswith("-") and "e" in word for word in argv)
            self._status = 0
            return
        if not argv:
            raise NotTrivial
        known = _simple(argv[1:] if argv[0] == "exec" else argv, self._status, self._version)
        result = known or self.unknown(argv, handled=handled)
        self._seconds, self._status = self._seconds + result.seconds, result.code
        failed = self._errexit and self._status and not handled
        if failed or argv[0] in ("exit", "exec") or self._seconds == math.inf:
            raise _Exited
