"""Recognize the common commands that print something and succeed immediately."""

import re
from collections.abc import Sequence

_OPTIONS = r"-[A-Za-z]+"
_ARGUMENTS = {
    "cat": r"/etc/(hostname|hosts|resolv\.conf|os-release)",
    "date": r"\+.*|-[uR]|--utc|-I[a-z]*",
    "df": _OPTIONS,
    "env": "",
    "hostname": r"-[sfi]",
    "id": _OPTIONS,
    "ls": rf"{_OPTIONS}|[/.]",
    "nproc": "",
    "printenv": r"HOSTNAME|HOME|PATH|KUBERNETES_(PORT|SERVICE_HOST|SERVICE_PORT)",
    "printf": r"(?!-v$).*",
    "pwd": "",
    "seq": r"[0-9]{1,5}",
    "uname": _OPTIONS,
    "uptime": "",
    "whoami": "",
}
"""The harmless arguments of each program. With others, it could fail, or run another program."""

_NEED_ARGUMENTS = ("cat", "printf", "seq")

_CALL = r"""(?:date|hostname|id|pwd|uname|whoami)(?:[ ][\w +%:./'"-]*+)?"""
SUBSTITUTION = rf"\$\({_CALL}\) | `{_CALL}`"
"""Matches ``$(date)`` and the like. The output is unknown, so a script can only print it."""

REDIRECTION = r"""(?: [12]?>&[12]
    | [12&]?>>?[ \t]*/dev/(?:null|stdout|stderr|termination-log) ) (?![^\s;&|>])"""
"""Matches a redirection that cannot fail."""


def only_prints(program: str, arguments: Sequence[str]) -> bool:
    """Return whether a command succeeds immediately, provided that the image has the program."""
    if program not in _ARGUMENTS or (program in _NEED_ARGUMENTS and not arguments):
        return False
    return all(re.fullmatch(_ARGUMENTS[program], word, re.DOTALL) for word in arguments)
