"""Kubeconfigs, credential plugins and manager processes for tests of the remote client."""

import asyncio
import os
import sys
from asyncio.subprocess import PIPE, Process
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

from kcm_lite.api.codec.yaml import dump
from kcm_lite.client.kubeconfig import read_access
from kcm_lite.remote.credentials import Credentials
from tests.support.tools import ROOT

V1 = "client.authentication.k8s.io/v1"


def config(
    folder: Path,
    user: dict[str, Any] | None = None,
    cluster: dict[str, Any] | None = None,
    **more: Any,
) -> Path:
    raw = {
        "kind": "Config",
        "current-context": "here",
        "contexts": [
            {"name": "here", "context": {"cluster": "one", "user": "me"}},
            {"name": "there", "context": {"cluster": "two", "user": "me"}},
        ],
        "clusters": [
            {"name": "one", "cluster": {"server": "https://one:6443/", **(cluster or {})}},
            {"name": "two", "cluster": {"server": "https://two:6443"}},
        ],
        "users": [{"name": "me", "user": user or {}}],
    }
    path = folder / "config"
    path.write_text(dump({**raw, **more}))
    return path


def plugin(folder: Path, program: str, **more: Any) -> Credentials:
    (folder / "plugin.py").write_text(program)
    entry = {"command": sys.executable, "args": [str(folder / "plugin.py")], "apiVersion": V1}
    return Credentials(read_access(config(folder, {"exec": entry | more})))


@asynccontextmanager
async def manager(kubeconfig: Path, *flags: str) -> AsyncIterator[Process]:
    """Run a manager in a process of its own."""
    words = ["controller-manager", f"--kubeconfig={kubeconfig}", "--secure-port=0", *flags]
    process = await asyncio.create_subprocess_exec(
        sys.executable,
        *("-m", "kcm_lite", *words),
        stdout=PIPE,
        stderr=PIPE,
        env={**os.environ, "PYTHONPATH": str(ROOT)},
    )
    try:
        yield process
    finally:
        if process.returncode is None:
            process.kill()
            await process.wait()


async def read_until(process, text):
    async with asyncio.timeout(120):
        while text not in (line := (await process.stdout.readline()).decode()):
            assert line, (await process.stderr.read()).decode()
    return line
