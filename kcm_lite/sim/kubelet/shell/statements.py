"""Split a shell script into its top-level statements, without understanding their commands."""

import re
from typing import NamedTuple


def _parenthesized(depth: int) -> str:
    nested = f"| {_parenthesized(depth - 1)}" if depth > 1 else ""
    return rf"\( (?: [^()]++ {nested} )*+ \)"


# Subshells, functions, ``case`` and here-documents do not match.
_SUBSTITUTION = rf"\$ {_parenthesized(5)} | `[^`]*+`"
_TOKEN = re.compile(
    rf"""[ \t]+ | \\\n | \#[^\n]* | (?P<token> && | \|\| | [0-9]?[<>]&[0-9-] | [0-9&]?>>? | <(?!<)
    | [;\n|] | &(?!>) | (?: {_SUBSTITUTION} | [^\s;&|<>()`'"\\] | \\. | '[^']*'
        | "(?: {_SUBSTITUTION} | [^"`\\$] | \\. | \$(?!\() )*+" )++ )""",
    re.VERBOSE,
)
_CLOSERS = {"if": "fi", "while": "done", "until": "done", "for": "done", "{": "}"}
_ENDS, _JOINERS = (";", "\n", "&"), ("&&", "||", "|")
_BEFORE_COMMAND = ("if", "then", "elif", "else", "while", "until", "do", "{", "!")


class Statement(NamedTuple):
    """The tokens of a command or of a list joined by ``&&``, ``||`` and ``|``, and what ends it."""

    tokens: list[str]
    end: str


def statements_of(script: str) -> list[Statement] | None:
    """Return a script's statements, or None if it has unsupported syntax or is incomplete."""
    statements: list[Statement] = []
    tokens: list[str] = []
    expected: list[str] = []  # the keywords that close the open compound commands
    position, begins_command, script = 0, True, script + "\n"
    while position < len(script):
        if (found := _TOKEN.match(script, position)) is None:
            return None
        position, token = found.end(), found["token"]
        if not token or (token == "\n" and begins_command):
            continue
        if begins_command and token in (*_ENDS, *_JOINERS):
            return None
        if begins_command and token in _CLOSERS:
            expected.append(_CLOSERS[token])
        elif begins_command and token in _CLOSERS.values() and expected[-1:] != [token]:
            return None
        elif begins_command and token in _CLOSERS.values():
            expected.pop()
        if token in _ENDS and not expected:
            statements.append(Statement(tokens, token))
            tokens = []
        else:
            tokens.append(token)
        is_keyword = begins_command and token in _BEFORE_COMMAND
        begins_command = is_keyword or token in (*_ENDS, *_JOINERS)
    return None if tokens else statements
