"""Find the newest Plotly whose plotly.js the site can get from npm, for ``make pins``."""

import re
import subprocess
import sys
import tempfile
import zipfile
from pathlib import Path

from kcm_book.assets import node

PIN = Path(__file__).with_name("plotly.json")


def newest_pair(pinned: dict[str, str]) -> tuple[str, dict[str, str]]:
    """Return a version of Plotly, and the pin of its plotly.js, given the current pin."""
    requirement = "plotly"
    while True:
        version, script_version = versions_in_wheel(requirement)
        if script_version == pinned["version"]:
            return version, pinned  # it keeps its checksum, so the build notices a replaced file
        package = f"{pinned['name']}@{script_version}"
        if integrity := checksum(package):
            return version, pinned | {"version": script_version, "integrity": integrity}
        print(f"Skipping Plotly {version}, because npm cannot find {package}.")
        requirement = f"plotly<{version}"


def versions_in_wheel(requirement: str) -> tuple[str, str]:
    """Return the newest version of Plotly that matches, and the version of its plotly.js."""
    with tempfile.TemporaryDirectory() as folder:
        command = [sys.executable, "-m", "pip", "download", "-q", "--disable-pip-version-check"]
        if subprocess.call([*command, "--no-deps", "--dest", folder, requirement]):
            sys.exit(f"pip cannot download {requirement}, so no file was changed.")
        (wheel,) = Path(folder).glob("*.whl")
        with zipfile.ZipFile(wheel) as files:
            text = files.read("plotly/offline/_plotlyjs_version.py").decode()
    return wheel.name.split("-")[1], re.findall(r'"(\d[^"]*)"', text)[0]


def checksum(package: str) -> str:
    """Return the checksum of a version of an npm package, or nothing if npm cannot find it."""
    answer = node.run("npm", "view", package, "dist.integrity")
    return "" if answer.returncode else answer.stdout.strip()
