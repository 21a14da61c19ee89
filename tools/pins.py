"""Pin the newest versions that fit together in the three files of requirements.

Each list has what the project uses directly, and pip adds the rest. The largest list is resolved
first, so that a package has the same version in all three files.
"""

import argparse
import json
import re
import subprocess
import sys
import tempfile
import tomllib
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

from kcm_book.assets import pin_plotly
from kcm_lite.workbook.pythons import OLDEST_PYTHON

ROOT = Path(__file__).resolve().parent.parent
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
EXTRAS = PROJECT["optional-dependencies"]
OLDEST = "{}.{}".format(*OLDEST_PYTHON)

OWN_LIST = "requirements-own.txt"
OWN_HEADING = "# What your own pages need. To add a package, run: make pins ADD=NAME"
FILES = ("requirements.txt", "binder/requirements.txt", "requirements-dev.txt")

BINDER = [*PROJECT["dependencies"], *EXTRAS["serve"], "ipykernel", "ipywidgets", "kopf"]
BINDER += ["nbformat", "pandas", "plotly"]
BINDER += ["ruff", "setuptools"]  # the export formats the generated modules, and builds a wheel
BOOK = [*BINDER, *EXTRAS["viz"], "jupyter-book", "jupyterlab"]
BOOK += ["nbstripout"]  # for make style
BOOK += ["pytest"]  # the API reference imports the pytest plugin
DEV = [*BOOK, *EXTRAS["dev"], "coverage", "kubernetes"]
LIMITS = {
    "jsonschema": ("<4.25", "with JupyterLab, later versions take over a second to import"),
    "jupyter-book": ("<2", "version 2 is another program"),
}
"""The versions to avoid, and why."""
HELD_BY = {
    "Jupyter Book 1": (
        *("alabaster", "docutils", "linkify-it-py", "markdown-it-py", "myst-parser"),
        *("pydata-sphinx-theme", "sphinx", "sphinx-book-theme"),
    ),
    "Dask": ("cloudpickle",),
    "Rich, which import-linter needs,": ("pygments",),
}
"""The packages that another one keeps from their newest release."""
REASONS = {name: f"{by} limits it" for by, names in HELD_BY.items() for name in names}
REASONS |= {name: reason for name, (_, reason) in LIMITS.items()}
ON_INTEL_MAC = 'sys_platform == "darwin" and platform_machine == "x86_64"'
OLD_PYTHON = 'python_version < "3.15"'
ON_MAC = f'sys_platform == "darwin" and {OLD_PYTHON}'
ELSEWHERE = {
    ON_INTEL_MAC: 'sys_platform != "darwin" or platform_machine != "x86_64"',
    ON_MAC: 'sys_platform != "darwin" or python_version >= "3.15"',
}
OLDER = {
    "argon2-cffi-bindings": ("25.1.0", ON_INTEL_MAC, "later releases have no wheel there"),
    "cryptography": ("48.0.1", ON_INTEL_MAC, "later releases have no wheel there"),
    "google-re2": ("1.1.20251105", ON_MAC, "later releases have no wheel for macOS 14"),
}
"""The older versions for some machines, where the newest ones would need a compiler."""
LEFT_OUT = ("cel-expr-python",)
"""These are optional, and no release has a wheel for Python 3.15."""


def normalized(name: str) -> str:
    """Return a package's name in the form in which pip compares it."""
    return re.sub(r"[-_.]+", "-", name).lower()


def by_name(requirements: Iterable[str]) -> dict[str, str]:
    """Return some requirements by their normalized names."""
    return {normalized(re.split(r"[^\w.-]", each)[0]): each for each in requirements}


def listed_in(file: str) -> dict[str, str]:
    """Return the requirements in a file, if it exists, in the form that `rewritten` takes."""
    path = ROOT / file
    lines = path.read_text(encoding="utf-8").splitlines() if path.exists() else []
    entries = (line.partition(" #")[0].strip() for line in lines if re.match(r"\w", line))
    # The usual pin of a package follows its older one, and so replaces it.
    return by_name(_without_our_marker(entry) for entry in entries)


def _without_our_marker(entry: str) -> str:
    pin, _, marker = entry.partition("; ")
    return pin if marker in (OLD_PYTHON, *ELSEWHERE.values()) else entry


def resolve(requirements: Sequence[str], constraints: Sequence[str]) -> dict[str, str]:
    """Return the pin of each package that pip would install, by its normalized name."""
    with tempfile.TemporaryDirectory() as folder:
        limits, report = Path(folder, "constraints.txt"), Path(folder, "report.json")
        limits.write_text("\n".join(constraints), encoding="utf-8")
        command = [sys.executable, "-m", "pip", "install", "-q", "--disable-pip-version-check"]
        command += ["--dry-run", "--ignore-installed", f"--report={report}", f"-c{limits}"]
        if sys.version_info[:2] != OLDEST_PYTHON:
            command += [f"--python-version={OLDEST}", "--only-binary=:all:", f"--target={folder}"]
        if subprocess.call([*command, *requirements]):
            sys.exit("pip found no versions that fit together, so no file was changed.")
        packages = [item["metadata"] for item in json.loads(report.read_bytes())["install"]]
    return {normalized(each["name"]): f"{each['name']}=={each['version']}" for each in packages}


def rewritten(text: str, pins: Mapping[str, str]) -> str:
    """Return a file with the same heading, and other pins."""
    lines = [line for line in text.splitlines() if line.startswith(("#", "-r", "-e"))]
    for name, pin in sorted(pins.items()):
        if name in OLDER:
            version, marker, reason = OLDER[name]
            lines.append(f"{name}=={version}; {marker}  # {reason}")
            pin = f"{pin}; {ELSEWHERE[marker]}"
        if name in LEFT_OUT:
            pin = f"{pin}; {OLD_PYTHON}"
        lines.append(f"{pin}  # {REASONS[name]}" if name in REASONS else pin)
    return "\n".join([*lines, ""])


def write(book: Mapping[str, str], binder: Mapping[str, str], dev: Mapping[str, str]) -> None:
    """Write the three files."""
    only_dev = {name: pin for name, pin in dev.items() if name not in book}
    for name, pins in zip(FILES, (book, binder, only_dev), strict=True):
        text = rewritten((ROOT / name).read_text(encoding="utf-8"), pins)
        (ROOT / name).write_text(text, encoding="utf-8", newline="\n")


def add(requirements: Sequence[str]) -> None:
    """Pin more packages for the book and for Binder, and keep the versions of all others."""
    book, binder, dev = map(listed_in, FILES)
    added = by_name(requirements)
    own = listed_in(OWN_LIST)
    may_change = added.keys() & own.keys()
    kept = [pin for name, pin in (book | dev).items() if name not in may_change]
    own |= added
    new = resolve(list(own.values()), kept)
    write(book | new, binder | new, dev)
    text = "\n".join([OWN_HEADING, *own.values(), ""])
    (ROOT / OWN_LIST).write_text(text, encoding="utf-8", newline="\n")
    print(f"Added {', '.join(requirements)}. Commit {OWN_LIST} together with the pins.")


def update() -> None:
    """Resolve all three lists, and only then write the files."""
    if (sys.platform, sys.version_info[:2]) != ("linux", OLDEST_PYTHON):
        sys.exit(
            f"The pins must install on the oldest Python, so resolve them on Linux with {OLDEST}: "
            f"make clean-all pins PYTHON=python{OLDEST}"
        )
    limits = [name + limit for name, (limit, _) in LIMITS.items()]
    own = listed_in(OWN_LIST).values()
    dev = resolve([*DEV, *own], limits)
    script = pin_plotly.updated(json.loads(pin_plotly.PIN.read_bytes()), dev["plotly"])
    book = resolve([*BOOK, *own], list(dev.values()))
    binder = resolve([*BINDER, *own], list(dev.values()))
    others = [pin for name, pin in dev.items() if name not in OLDER]
    older = [f"{name}=={version}" for name, (version, *_) in OLDER.items()]
    resolve(DEV, [*others, *older])  # fails if a new pin needs a later version of these
    if dropped := ", ".join(sorted(listed_in("requirements.txt").keys() - book.keys())):
        print(f"Removing {dropped}. If your pages need one of them, run: make pins ADD=NAME")
    write(book, binder, dev)
    pin_plotly.PIN.write_text(f"{json.dumps(script, indent=2)}\n", encoding="utf-8", newline="\n")
    print("The pins are updated. Now run: make export lint test")


def main() -> None:
    """Run the command."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--add",
        nargs="+",
        metavar="PACKAGE",
        help="only add packages that your pages need, such as matplotlib",
    )
    if requirements := parser.parse_args().add:
        add(requirements)
    else:
        update()


if __name__ == "__main__":
    main()
