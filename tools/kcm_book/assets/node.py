"""Run the Node.js and the npm that are on ``PATH``."""

import shutil
import subprocess
import sys
from functools import cache
from typing import Any

OLDEST = 26


@cache
def require() -> None:
    """Exit with an explanation unless Node.js is new enough, and has npm."""
    if missing := next((name for name in ("node", "npm") if not shutil.which(name)), None):
        problem = f"{missing} is not on PATH"
    else:
        version = subprocess.check_output(["node", "--version"], text=True).strip()
        if int(version.removeprefix("v").partition(".")[0]) >= OLDEST:
            return
        problem = f"{shutil.which('node')} is {version}"
    sys.exit(
        f"The site and its checks require Node.js {OLDEST} or later with npm, but {problem}.\n"
        "Get it from https://nodejs.org/en/download. The notebooks do not need it: make lab"
    )


def run(program: str, *arguments: str, **options: Any) -> subprocess.CompletedProcess[str]:
    """Run ``node`` or ``npm``, and capture its output. `subprocess.run` gets the options."""
    require()
    command = [shutil.which(program) or program, *arguments]  # on Windows, it is npm.cmd
    return subprocess.run(
        command, capture_output=True, encoding="utf-8", errors="replace", **options
    )
