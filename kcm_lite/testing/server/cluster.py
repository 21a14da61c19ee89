"""Start a served cluster, control it, and report its problems when it stops."""

import json
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Any

from kcm_lite.serve.kubeconfig import write_private
from kcm_lite.sim.faults.plans import (
    STARTUP_PLAN,
    Plan,
    entry_of,
    read_plan,
    report_unfired,
)
from kcm_lite.sim.faults.types import Fault, PodChaos
from kcm_lite.testing.server.admin import Admin
from kcm_lite.testing.server.process import ServerProcess

SHUTDOWN_SECONDS = 10.0
"""Seconds to wait for the server to shut down gracefully."""


@dataclass(frozen=True)
class Served:
    """A cluster that other programs can talk to.

    Attributes:
        kubeconfig: The path to the administrator's kubeconfig.
        process: The server's ``Popen``. ``terminate()`` stops it; ``kill()`` counts as a crash.
    """

    kubeconfig: Path
    process: ServerProcess
    _files: ExitStack = field(default_factory=ExitStack, init=False, repr=False, compare=False)

    @cached_property
    def _admin(self) -> Admin:
        return Admin(self.kubeconfig)

    @property
    def namespace(self) -> str:
        """The default namespace of `kubeconfig`."""
        return self._admin.namespace

    def advance(self, seconds: float | str) -> None:
        """Move the cluster's clock forward, and return when the cluster has caught up.

        The clocks of clients do not change.

        Args:
            seconds: A number of seconds, or a duration such as ``"1h30m"``.

        Raises:
            RuntimeError: The duration is invalid.
        """
        self._admin.request("POST", "/kcm-lite/advance", {"seconds": seconds})

    def inject(self, fault: Plan) -> None:
        """Inject a fault or a list of faults, written as for the ``kcm_faults`` marker.

        ``at``, ``until`` and ``afterWrite`` count from this call.

        Raises:
            BadInput: A fault is invalid.
            RuntimeError: A fault names a kind that the cluster does not have.
        """
        self._inject(read_plan(fault), later=False)

    def _inject(self, faults: Sequence[Fault], *, later: bool) -> list[dict[str, Any]]:
        plan = [entry_of(fault) for fault in faults]
        for fault, entry in zip(faults, plan, strict=True):
            if isinstance(fault, PodChaos):  # the server does not know the test's namespace
                entry.setdefault("namespace", self.namespace)
        return list(self._admin.request("POST", "/kcm-lite/faults", {"plan": plan, "later": later}))

    def _unfired(self) -> Mapping[str, Sequence[str]]:
        """Return the server's report of faults, which is empty if the test has stopped it."""
        report: dict[str, list[str]] = {"unfired": []}
        with self.process.tolerating_exit():
            report = self._admin.request("GET", "/kcm-lite/faults", timeout=SHUTDOWN_SECONDS)
        return dict(report)

    def fail_pod(self, name: str, namespace: str | None = None, *, exit_code: int = 1) -> None:
        """Terminate a pod's containers and set its phase to Failed, whatever its restart policy.

        Args:
            name: The name of the pod, with or without the prefix ``pod/``.
            namespace: Its namespace. Defaults to `namespace`.
            exit_code: The exit code of its containers, from 1 to 255.

        Raises:
            RuntimeError: The pod does not exist or has finished, or the exit code is invalid.
        """
        name = name.removeprefix("pod/")
        body = {"namespace": namespace or self.namespace, "name": name, "exit_code": exit_code}
        self._admin.request("POST", "/kcm-lite/fail-pod", body)

    def kubeconfig_for(self, service_account: str, namespace: str | None = None) -> Path:
        """Return the path to a kubeconfig that has only the permissions of a ServiceAccount.

        Args:
            service_account: The name of an existing ServiceAccount.
            namespace: Its namespace. Defaults to the namespace of `kubeconfig`.

        Raises:
            RuntimeError: The ServiceAccount does not exist.
        """
        text = self._admin.kubeconfig_for(service_account, namespace)
        folder = self._files.enter_context(tempfile.TemporaryDirectory(prefix="kcm-lite-"))
        write_private(path := Path(folder, "kubeconfig"), text)
        return path

    def denied_requests(self) -> list[str]:
        """Return the distinct 403 messages of the requests that RBAC has denied, oldest first."""
        return list(self._admin.request("GET", "/kcm-lite/denied"))


@contextmanager
def serving(
    arguments: Sequence[str | Path],
    options: Mapping[str, object],
    faults: Sequence[Fault] = (),
    cwd: Path | None = None,
) -> Iterator[Served]:
    """Implement `kcm_lite.testing.served.served`, with faults and a working directory."""
    flags = [
        f"--{name.replace('_', '-')}" + ("" if value is True else f"={value}")
        for name, given in options.items()
        for value in (given if isinstance(given, list | tuple) else [given])
        if value is not False
    ]
    # The faults are passed at startup, so that they also affect the initial manifests.
    variables = {STARTUP_PLAN: json.dumps([entry_of(fault) for fault in faults])}
    with ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="kcm-lite-"))
        config = Path(str(options.get("kubeconfig", Path(folder, "kubeconfig")))).absolute()
        command = [*map(str, arguments), *flags, f"--kubeconfig={config}"]
        process = stack.enter_context(ServerProcess(command, variables, cwd))
        cluster, report = Served(config, process), None
        try:
            process.wait_until_serving()
            admin = cluster._admin  # before the caller can change the file
            with cluster._files:
                yield cluster
            with process.tolerating_exit():
                report = admin.request("GET", "/kcm-lite/faults", timeout=SHUTDOWN_SECONDS)
        finally:
            process.stop(SHUTDOWN_SECONDS)
            process.raise_if_died()
            process.warn_of_internal_errors()
            process.report_skipped_checks()
        if report is not None:
            report_unfired(report)
