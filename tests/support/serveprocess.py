"""``kcm-lite serve`` in a process of its own, and programs that talk to it."""

import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from tests.support.programs import require


class Served(NamedTuple):
    """A cluster in a process of its own, and how to ask it."""

    env: dict[str, str]
    folder: Path
    process: subprocess.Popen[str]

    def __call__(self, command: str, *, stdin: str = "", fails: bool | None = False) -> str:
        """Run a command; return what it prints, errors included. ``fails`` None: it may."""
        program, *arguments = command.split()
        done = subprocess.run(
            [require(program), *arguments],
            input=stdin,
            env=self.env,
            cwd=self.folder,
            text=True,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            timeout=120,
        )
        assert fails is None or (done.returncode != 0) is fails, f"{command}\n{done.stdout}"
        return done.stdout


def serve(folder: Path, *options: str) -> Iterator[Served]:
    """Serve a cluster until the test is over, then end it as a terminal does."""
    config = folder / "kubeconfig"
    command = [sys.executable, "-m", "kcm_lite", "serve", "--kubeconfig", str(config), *options]
    process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
    assert process.stdout is not None
    lines = [process.stdout.readline() for _ in range(2)]
    assert lines[1] == f"export KUBECONFIG={config}\n", lines
    home = {name: str(folder / name.lower()) for name in ("HELM_CACHE_HOME", "HELM_CONFIG_HOME")}
    env = {"PATH": os.environ["PATH"], "KUBECONFIG": str(config), "HOME": str(folder), **home}
    try:
        yield Served(env, folder, process)
    finally:
        process.send_signal(signal.SIGINT)
        process.communicate(timeout=30)
        assert process.returncode == 0
