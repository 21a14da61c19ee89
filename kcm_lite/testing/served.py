"""Run ``kcm-lite serve`` in a subprocess for the duration of a test.

>>> with served("deploy/") as cluster:                                      # doctest: +SKIP
...     subprocess.run(["kubectl", f"--kubeconfig={cluster.kubeconfig}", "get", "pods"])
"""

from __future__ import annotations

import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from kcm_lite.serve.kubeconfig import write_private
from kcm_lite.testing._admin import Admin
from kcm_lite.testing._server import ServerProcess

PATIENCE = 10.0
"""Seconds to wait for the server to shut down gracefully."""


@dataclass(frozen=True)
class Served:
    """A cluster that other programs can talk to.

    Attributes:
        kubeconfig: The path to the administrator's kubeconfig.
        process: The server. ``terminate()`` stops it early; ``kill()`` counts as a crash.
    """

    kubeconfig: Path
    process: subprocess.Popen[str]
    _files: ExitStack = field(default_factory=ExitStack, init=False, repr=False, compare=False)

    def kubeconfig_for(self, service_account: str, namespace: str | None = None) -> Path:
        """Return the path to a kubeconfig that has only the permissions of a ServiceAccount.

        Args:
            service_account: The name of an existing ServiceAccount.
            namespace: Its namespace. Defaults to the namespace of `kubeconfig`.

        Raises:
            RuntimeError: The ServiceAccount does not exist.
        """
        text = Admin(self.kubeconfig).kubeconfig_for(service_account, namespace)
        folder = self._files.enter_context(tempfile.TemporaryDirectory(prefix="kcm-lite-"))
        write_private(path := Path(folder, "kubeconfig"), text)
        return path

    def denied_requests(self) -> list[str]:
        """Return the distinct 403 messages of the requests that RBAC has denied, oldest first."""
        return list(Admin(self.kubeconfig).request("GET", "/kcm-lite/denied"))


@contextmanager
def served(*paths: str | Path, speed: float | str = 1.0, **options: object) -> Iterator[Served]:
    """Serve a cluster on localhost until the ``with`` block exits.

    Unlike the ``kcm_served`` fixture, this function does not reconfigure clients, so pass the
    kubeconfig to each client explicitly.

    Args:
        paths: Manifest files, directories or a scenario to load at startup.
        speed: Simulated seconds per real second. ``max`` runs as fast as clients can keep up.
        options: Other options of ``kcm-lite serve``, such as ``nodes=5``.

    Raises:
        RuntimeError: The server did not start, died, or skipped a check although
            ``skipped_checks="error"`` is set. The message includes its output.
    """
    with tempfile.TemporaryDirectory(prefix="kcm-lite-") as folder:
        config = Path(str(options.get("kubeconfig", Path(folder, "kubeconfig")))).absolute()
        flags = {"speed": speed, **options, "kubeconfig": config}
        words = [f"--{name.replace('_', '-')}={value}" for name, value in flags.items()]
        with ServerProcess([*map(str, paths), *words]) as process:
            cluster = Served(config, process)
            try:
                process.wait_until_serving()
                with cluster._files:
                    yield cluster
            finally:
                process.stop(PATIENCE)
                process.raise_if_died()
                process.warn_of_internal_errors()
                process.report_skipped_checks(fail=options.get("skipped_checks") == "error")
