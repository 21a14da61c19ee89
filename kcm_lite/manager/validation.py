# Generated from book/kubernetes/03_options_in_depth.ipynb by tools/tangle.py; edit it there.

"""Validation: find every problem with the options before any file or port is opened.

See: chapter *Options in depth*; upstream ``Validate``.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from kcm_lite.api.golang import aggregate, quote, to_json
from kcm_lite.manager.flags import nearest


# %% book/kubernetes/03_options_in_depth.ipynb#b1b47a1b
@dataclass(frozen=True)
class Problem:
    """A validation error.

    Attributes:
        message: Upstream's error message.
        flag: The name of the invalid flag.
        hint: A suggested correction.
        value: The flag's value as given on the command line.
    """

    message: str
    flag: str = ""
    hint: str = ""
    value: str = ""

    def __str__(self) -> str:
        text = f"--{self.flag}={self.value}: {self.message}" if self.flag else self.message
        return f"{text} ({self.hint})" if self.hint else text


# %% book/kubernetes/03_options_in_depth.ipynb#bd327b47
class InvalidOptions(ValueError):
    """An option, or a file that it names, is invalid. Nothing has been started.

    Attributes:
        problems: All problems that were found, without duplicates.
    """

    def __init__(self, problems: Iterable[Problem]) -> None:
        self.problems = tuple(dict.fromkeys(problems))
        super().__init__(aggregate(problem.message for problem in self.problems))


@dataclass(frozen=True)
class Names:
    """The controller names that ``--controllers`` accepts.

    Attributes:
        known: The canonical names.
        aliases: The canonical name for each alias.
    """

    known: Collection[str]
    aliases: Mapping[str, str]

    def canonical(self, entry: str) -> str:
        """Resolve an alias in a ``--controllers`` entry, keeping any leading ``-``."""
        sign, name = ("-", entry[1:]) if entry.startswith("-") else ("", entry)
        return sign + self.aliases.get(name, name)


# %% book/kubernetes/03_options_in_depth.ipynb#f834b57f
Values = Mapping[str, Any]
"""Flag values by flag name."""

Check = Callable[[Values, Names], Iterable[Problem]]


def find_problems(checks: Iterable[Check], values: Values, names: Names) -> list[Problem]:
    """Run every check and return all of their problems."""
    return [problem for check in checks for problem in check(values, names)]


def refuse(flag: str, wrong: Callable[[Any], object], text: str) -> Check:
    """Return a check that rejects invalid values of one flag.

    Args:
        flag: The flag's name.
        wrong: Returns a truthy result if the value is invalid.
        text: The message template. Its placeholders are ``flag`` (the flag's name), ``v`` (its
            value), ``q`` (the value as JSON) and ``wrong`` (the result of calling ``wrong``).
    """

    def check(values: Values, names: Names) -> Iterator[Problem]:
        value = values[flag]
        if found := wrong(value):
            message = text.format(flag=flag, v=value, q=to_json(value), wrong=found)
            yield Problem(message, flag)

    return check


def positive(flag: str, text: str = "{flag} must be greater than 0, but got {v}") -> Check:
    """Return a check that a flag is at least 1."""
    return refuse(flag, lambda v: v < 1, text)


# %% book/kubernetes/03_options_in_depth.ipynb#30e61be9
def between(flag: str, most: int) -> Iterator[Check]:
    """Yield checks that a flag is between 1 and ``most``, inclusive."""
    yield positive(flag, "{flag} must not be less than 1, but got {v}")
    yield refuse(flag, lambda v: v > most, f"{{flag}} must not be more than {most}, but got {{v}}")


def controllers_are_known(values: Values, names: Names) -> Iterator[Problem]:
    """Check that every ``--controllers`` entry is a known name or alias."""
    for entry in values["controllers"]:
        if entry != "*" and names.canonical(entry).removeprefix("-") not in names.known:
            name = entry.removeprefix("-")
            text = f"{quote(name)} is not in the list of known controllers"
            yield Problem(text, "controllers", nearest(name, [*names.known, *names.aliases]))


# %% book/kubernetes/03_options_in_depth.ipynb#9cb326cb
def insecure_port_is_zero(values: Values, names: Names) -> Iterator[Problem]:
    """Check ``--port`` as Kubernetes 1.22 did; the flag has since been removed."""
    if values["port"] != 0:
        yield Problem(f"invalid port value {values['port']}: only zero is allowed", "port")
