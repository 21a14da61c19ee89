"""Run pytest in a subprocess with only our plugin."""

import os
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).parents[2]


def run_pytest(folder: Path, *words: str, **environment: str) -> tuple[int, str]:
    """Run pytest with nothing but the plugin; return exit code and output."""
    only = {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTHONPATH": str(ROOT), "COLUMNS": "100"}
    flags = ["-p", "kcm_lite.testing.plugin", "-p", "no:cacheprovider", "--strict-markers"]
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-c", os.devnull, "--rootdir=.", *flags, *words],
        cwd=folder,
        env={**os.environ, **only, **environment},
        capture_output=True,
        text=True,
    )
    return done.returncode, done.stdout + done.stderr
