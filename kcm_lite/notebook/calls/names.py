"""The table of Go names, from which the call trees, the reference page and site search are made."""

import json
import tomllib
from functools import cache
from importlib.resources import files

import msgspec

RELEASE = "v1.36.2"
SOURCE = f"https://github.com/kubernetes/kubernetes/blob/{RELEASE}/"
RAW_SOURCE = f"https://raw.githubusercontent.com/kubernetes/kubernetes/{RELEASE}/"

MAIN, INFORMER, WORKER = "main", "informer", "worker"
ROOT_CALLERS = (MAIN, INFORMER, WORKER)
"""The callers that a tree omits, because they only wait for work. Their calls are its roots."""

WORKER_LOOPS = ("processNextWorkItem", "processNextOrphanPod")
WORKER_STEPS = (*WORKER_LOOPS, "Get", "handleErr", "Forget", "Done")
"""The functions that a tree has only with ``workers=True``."""
TTL_STEPS = ("processJob", "processTTL")
"""The functions that a tree has only if ``unfold`` names one of them."""


class GoFunction(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """One row of the table.

    Attributes:
        subject: The group of rows, such as ``Job``.
        file: The function's path in Kubernetes, or an empty string if `RELEASE` does not have it.
        full_name: Its name, with the type if it is a method.
        python: The definitions that play its part, as ``module:name`` within ``kcm_lite``.
        parts: Further definitions that have some of its code.
        recorded: The definitions that trees show under its name, if they differ from ``python``.
        mini: Its counterparts within ``kcm_lite.mini``.
        page: The page of ``book/kubernetes`` that teaches it. Without a ``#section``, that is the
            cell that defines the first name in ``python``.
        note: Why there is no Python function, or how it differs.
        keywords: Other names under which a search finds it. The note explains them.
        callers: The functions under which a tree may show it. If there are none, trees omit it.
        blocks: Whether upstream waits for the tasks that our function only starts.
    """

    subject: str
    file: str
    full_name: str
    python: tuple[str, ...] = ()
    parts: tuple[str, ...] = ()
    recorded: tuple[str, ...] = ()
    mini: tuple[str, ...] = ()
    page: str = ""
    note: str = ""
    keywords: tuple[str, ...] = ()
    callers: tuple[str, ...] = ()
    blocks: bool = False

    @property
    def name(self) -> str:
        """The function's name without its type."""
        return self.full_name.rpartition(".")[2]

    @property
    def helpers(self) -> tuple[str, ...]:
        """The definitions whose lines belong to a recorded call if they run inside it."""
        return (*self.parts, *self.python) if self.recorded else self.parts

    @property
    def url(self) -> str:
        """The address of the function's lines."""
        return f"{SOURCE}{self.file}#{_anchors()[self.file][self.full_name]}"


@cache
def _anchors() -> dict[str, dict[str, str]]:
    """Return each function's lines, such as ``L7-L10``, which ``tools/go_names.py`` has written."""
    text = files("kcm_lite.notebook.calls").joinpath("go_lines.json").read_text(encoding="utf-8")
    return dict(json.loads(text))


@cache
def go_functions() -> tuple[GoFunction, ...]:
    """Return the rows of the table."""
    text = files("kcm_lite.notebook.calls").joinpath("go_names.toml").read_text(encoding="utf-8")
    return tuple(
        msgspec.convert({"subject": subject, "file": file, "full_name": name, **row}, GoFunction)
        for subject, by_file in tomllib.loads(text).items()
        for file, by_name in by_file.items()
        for name, row in by_name.items()
    )
