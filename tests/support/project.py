"""Unpack and install a reader's downloaded project, as its README says."""

import os
import subprocess
import sys
import zipfile
from pathlib import Path

from tests.support import guides


def unpack(archive, folder):
    """Return the project's folder."""
    with zipfile.ZipFile(archive) as content:
        content.extractall(folder)
    return folder / Path(archive).stem


def shell(script, folder):
    """Run commands that can see neither this checkout nor its environment. Return their output."""
    python = Path(sys._base_executable)
    env = {k: v for k, v in os.environ.items() if not k.startswith(("PYTHON", "PYTEST", "KUBE"))}
    env["PATH"] = f"{python.parent}{os.pathsep}{env['PATH']}"
    env |= {"PIP_NO_COMPILE": "0", "PIP_DISABLE_PIP_VERSION_CHECK": "1"}  # pip inverts this one
    result = subprocess.run(
        ["bash", "-e", "-c", script],
        cwd=folder,
        env=env,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=1200,
    )
    assert result.returncode == 0, result.stdout[-5000:]
    return result.stdout


def sh_blocks(page):
    """Return the text of each ``sh`` block in a Markdown file."""
    return [text for language, text in guides.blocks(page) if language == "sh"]
