"""The name and the version under which the reader's manager is installed."""

import keyword
import re
import sys
from dataclasses import dataclass
from datetime import UTC, datetime

from kcm_lite.notebook.downloads.names import TAKEN

DEFAULT_NAME = "my-manager"
NAME = r"(?=.{,63}$)[a-z][a-z0-9]*([-_][a-z0-9]+)*"
VERSION = r"(?=.{,63}$)\d+(\.\d+)*((a|b|rc)\d+)?(\.post\d+)?(\.dev\d+)?(\+[a-z\d]+(\.[a-z\d]+)*)?"
"""The forms of PEP 440 that can be in a wheel's file name."""
OTHER_STANDARD_MODULES = """
    aifc annotationlib asynchat asyncore audioop cgi cgitb chunk compression crypt distutils imghdr
    imp lib2to3 mailcap msilib nis nntplib ossaudiodev pipes profiling smtpd sndhdr spwd sunau
    telnetlib test uu xdrlib
"""
"""``sys.stdlib_module_names`` lacks these in at least one of the Pythons that a wheel supports."""
DEPENDENCIES = """
    aiohappyeyeballs aiosignal asttokens attr attrs cffi colorama comm cryptography dateutil
    executing fastjsonschema frozenlist google_re2 idna iniconfig ipython ipython_pygments_lexers
    ipywidgets jedi jsonschema jsonschema_specifications jupyter jupyter_core jupyterlab_widgets
    matplotlib_inline msgspec multidict narwhals nbformat numpy packaging pandas parso pexpect
    platformdirs plotly pluggy prometheus_client prompt_toolkit propcache psutil ptyprocess
    pure_eval py pycparser pygments python_dateutil re2 referencing rpds rpds_py setuptools
    stack_data traitlets typing_extensions tzdata wcwidth widgetsnbextension yaml yarl
"""
"""What the manager, its tests and the simulator install, apart from the names in `TAKEN`."""


@dataclass(frozen=True)
class Distribution:
    """A valid name, which is also that of the command, and a valid version."""

    name: str
    version: str

    @property
    def package(self) -> str:
        """The name to import."""
        return self.name.replace("-", "_")


def choose(name: str = DEFAULT_NAME, version: str | None = None) -> Distribution:
    """Return a distribution. Its default version is the time, so that pip prefers a later one.

    Raises:
        ValueError: The name or the version is invalid. The message starts with the argument.
    """
    if problem := _problem_with(name):
        raise ValueError(f"name: got {name!r}; {problem}")
    if version is None:
        now = datetime.now(UTC)
        version = f"{now.year}.{now.month}.{now.day}.{int(f'{now:%H%M%S}')}"
    elif not (isinstance(version, str) and re.fullmatch(VERSION, version, re.ASCII)):
        raise ValueError(f"version: got {version!r}; use a version such as '1.2.0' or '1.2.0rc1'")
    return Distribution(name, _normalized(version))


def _normalized(version: str) -> str:
    """Drop the leading zeros of each number, as pip does. A local label such as ``0a1`` is text."""
    public, plus, local = version.partition("+")
    public = re.sub(r"\d+", lambda number: str(int(number[0])), public)
    labels = [str(int(label)) if label.isdigit() else label for label in local.split(".")]
    return public + plus + ".".join(labels)


def _problem_with(name: object) -> str | None:
    if not (isinstance(name, str) and re.fullmatch(NAME, name)):
        return (
            "use at most 63 lower-case letters, digits and hyphens, starting with a letter, "
            "such as 'acme-manager'"
        )
    command, package = name.replace("_", "-"), name.replace("-", "_")
    if command in TAKEN and command != DEFAULT_NAME:
        owner = TAKEN[command]
    elif keyword.iskeyword(package):
        owner = "a Python keyword"
    elif package in {*sys.stdlib_module_names, *OTHER_STANDARD_MODULES.split()}:
        owner = "a module of Python's standard library"
    elif package in DEPENDENCIES.split():
        owner = "a dependency"
    elif package in ("build", "tests", "wheels"):
        owner = "a folder that a project needs"
    else:
        return None
    return f"that is the name of {owner}, so choose another"
