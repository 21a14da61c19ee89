"""Run the ``kcm-lite`` command in its own process."""

import os
import subprocess
import sys

COMMAND = [sys.executable, "-m", "kcm_lite"]
# Root gives up its capabilities instead of its user ID, because Python may be in root's home.
UNPRIVILEGED = ["setpriv", "--inh-caps=-all", "--bounding-set=-all"] if os.geteuid() == 0 else []


def run_command(*words, prefix=(), **options):
    options = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE} | options
    return subprocess.run([*prefix, *COMMAND, *map(str, words)], text=True, **options)


def run_unprivileged(*words, **options):
    """Run a command to which file permissions apply, even if the tests run as root."""
    return run_command(*words, prefix=UNPRIVILEGED, **options)
