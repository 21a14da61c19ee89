"""A served cluster for the length of a test: ``kcm-lite serve`` in a process of its own.

>>> with served("deploy/") as cluster:                                      # doctest: +SKIP
...     subprocess.run(["kubectl", f"--kubeconfig={cluster.kubeconfig}", "get", "pods"])
"""

from __future__ import annotations

import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from kcm_lite.testing._server import ServerProcess

PATIENCE = 10.0
"""Seconds that the process gets to end in good order."""


@dataclass(frozen=True)
class Served:
    """A cluster that other programs can talk to.

    Attributes:
        kubeconfig: The file that leads to it.
        process: The server. ``terminate()`` stops it early; ``kill()`` counts as a crash.
    """

    kubeconfig: Path
    process: subprocess.Popen[str]


@contextmanager
def served(*paths: str | Path, speed: float | str = 1.0, **options: object) -> Iterator[Served]:
    """Serve a cluster on this machine until the block ends.

    Unlike the ``kcm_served`` fixture, this redirects no client: pass the kubeconfig to each one.

    Args:
        paths: Manifests, folders, or a scenario, to begin with.
        speed: How many of the cluster's seconds pass in one; ``max``: as clients follow.
        options: The other options of ``kcm-lite serve``, such as ``nodes=5``.

    Raises:
        RuntimeError: The server did not start, or died. The message includes its output.
    """
    with tempfile.TemporaryDirectory(prefix="kcm-lite-") as folder:
        config = Path(str(options.get("kubeconfig", Path(folder, "kubeconfig")))).absolute()
        flags = {"speed": speed, **options, "kubeconfig": config}
        words = [f"--{name.replace('_', '-')}={value}" for name, value in flags.items()]
        with ServerProcess([*map(str, paths), *words]) as process:
            try:
                process.wait_until_serving()
                yield Served(config, process)
            finally:
                process.stop(PATIENCE)
                process.raise_if_died()
                process.warn_of_internal_errors()
