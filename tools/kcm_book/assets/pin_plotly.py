"""Pin the plotly.js that a version of Plotly uses, for ``make pins``."""

import re
import subprocess
import sys
import tempfile
import zipfile
from pathlib import Path

from kcm_book.assets import node

PIN = Path(__file__).with_name("plotly.json")


def updated(pinned: dict[str, str], requirement: str) -> dict[str, str]:
    """Return the pin of plotly.js for a requirement such as ``plotly==7.3.0``."""
    version = version_in_wheel(requirement)
    if version == pinned["version"]:
        return pinned  # it keeps its checksum, so the build notices a replaced file
    package = f"{pinned['name']}@{version}"
    if not (integrity := checksum(package)):
        sys.exit(f"npm cannot find {package}, so no file was changed.")
    return pinned | {"version": version, "integrity": integrity}


def version_in_wheel(requirement: str) -> str:
    """Return the version of plotly.js in the wheel of Plotly that matches."""
    with tempfile.TemporaryDirectory() as folder:
        command = [sys.executable, "-m", "pip", "download", "-q", "--disable-pip-version-check"]
        if subprocess.call([*command, "--no-deps", "--dest", folder, requirement]):
            sys.exit(f"pip cannot download {requirement}, so no file was changed.")
        (wheel,) = Path(folder).glob("*.whl")
        with zipfile.ZipFile(wheel) as files:
            text = files.read("plotly/offline/_plotlyjs_version.py").decode()
    return str(re.findall(r'"(\d[^"]*)"', text)[0])


def checksum(package: str) -> str:
    """Return the checksum of a version of an npm package, or nothing if npm cannot find it."""
    answer = node.run("npm", "view", package, "dist.integrity")
    return "" if answer.returncode else answer.stdout.strip()
