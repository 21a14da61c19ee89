"""Packages of the npm registry, for what the site serves itself.

Npm's own configuration says which registry is asked. Offline, the site is built without the
package.
"""

import base64
import hashlib
import shutil
import subprocess
import tarfile
import tempfile
from dataclasses import dataclass
from pathlib import Path

from sphinx.errors import ExtensionError

from kcm_book.assets import node
from kcm_book.progress import report

TIMEOUT = 300  # seconds


@dataclass(frozen=True)
class Package:
    """A pinned package.

    Attributes:
        name: Its name, perhaps with a scope.
        version: One exact version.
        integrity: What ``npm view NAME@VERSION dist.integrity`` prints: ``sha512-...``.
    """

    name: str
    version: str
    integrity: str


def fetch(package: Package, build: Path) -> Path | None:
    """Return the folder with a package's files, or ``None`` if it is not available.

    Args:
        package: What to fetch.
        build: The folder ``_build``; later builds find the package there.

    Raises:
        ExtensionError: The registry has another file than the pinned one.
        tarfile.FilterError: The package would write outside its folder.
    """
    folder = build / ".npm" / f"{package.name.replace('/', '+')}-{package.version}"
    if folder.exists():
        return folder
    folder.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=folder.parent) as scratch:
        if reason := _pack(package, scratch):
            report(f"{package.name} is not available: {reason}")
            return None
        (packed,) = Path(scratch).glob("*.tgz")
        digest = base64.b64encode(hashlib.sha512(packed.read_bytes()).digest()).decode()
        if package.integrity != f"sha512-{digest}":
            raise ExtensionError(
                f"{package.name}@{package.version} is not the pinned file: "
                f"expected {package.integrity}, got sha512-{digest}"
            )
        with tarfile.open(packed) as archive:
            archive.extractall(scratch)
        (Path(scratch) / "package").rename(folder)  # whole or not at all
    return folder


def install(project: Path, build: Path) -> Path | None:
    """Return ``node_modules`` for a project's lock file, or ``None`` if it is not available.

    Args:
        project: The folder with ``package.json`` and ``package-lock.json``.
        build: The folder ``_build``; later builds find the packages there.
    """
    digest = hashlib.sha256((project / "package-lock.json").read_bytes()).hexdigest()[:12]
    folder = build / ".npm" / f"{project.name}-{digest}" / "node_modules"
    if folder.exists():
        return folder
    folder.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=folder.parent) as scratch:
        for name in ("package.json", "package-lock.json"):
            shutil.copy(project / name, scratch)
        if reason := _npm(["ci", "--ignore-scripts", "--no-audit", "--no-fund"], scratch):
            report(f"The packages of {project.name}/package.json are not available: {reason}")
            return None
        Path(scratch, folder.name).rename(folder)  # whole or not at all
    return folder


def _pack(package: Package, folder: str) -> str:
    """Let npm write a package's archive into a folder; return why it could not."""
    return _npm(["pack", f"{package.name}@{package.version}"], folder)


def _npm(arguments: list[str], folder: str) -> str:
    """Run npm in a folder, and return its error if it fails."""
    options = ["--loglevel=error", "--fetch-retries=1", "--fetch-retry-mintimeout=1000"]
    try:
        done = node.run("npm", *arguments, *options, cwd=folder, timeout=TIMEOUT)
    except (OSError, subprocess.TimeoutExpired) as error:
        return str(error)
    lines = done.stderr.strip().splitlines() or ["npm failed"]
    return lines[0] if done.returncode else ""
