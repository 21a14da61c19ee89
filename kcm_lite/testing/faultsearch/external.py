"""Run an operator as a subprocess, against a cluster that this process serves.

Serving from this process lets the search kill the operator while the server is still handling its
write, and gives the workload the same `Cluster` as in virtual time.
"""

import asyncio
import os
import signal
import subprocess
import tempfile
import time
import warnings
from collections.abc import Callable, Coroutine, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, AsyncExitStack, ExitStack, suppress
from functools import partial
from pathlib import Path
from secrets import token_urlsafe
from typing import Any
from unittest.mock import patch

from kcm_lite.api.request import Request
from kcm_lite.apiserver.auth.tokens import sign
from kcm_lite.serve.cluster.live import NO_LATENCY, GuardedLive
from kcm_lite.serve.cluster.notices import SkippedChecks
from kcm_lite.serve.command import begin
from kcm_lite.serve.http.handler import ApiHandler, certificate, listening
from kcm_lite.serve.kubeconfig import kubeconfig, write_private
from kcm_lite.serve.webhooks.exchange import Suspended
from kcm_lite.sim.scenario.parse import DEFAULT, Scenario
from kcm_lite.testing.faultsearch.runs import Run
from kcm_lite.testing.isolation.network import cluster_variables

_TICK = 0.05

_, _ROOT_CA = certificate()
"""The same in all runs, because every namespace has it. It is created before any thread starts."""

_GUARD = ("/bin/sh", "-c", "read line; kill -s KILL 0")
"""Leads the operator's process group, and kills the group if this process dies without cleanup."""


class ExternalRun(Run):
    """A command that reads ``KUBECONFIG``, in real time."""

    def __init__(self, command: Sequence[str | Path], cleanup: ExitStack, **options: Any) -> None:
        self._command, self._token = [*map(str, command)], token_urlsafe()
        controllers, skipped = options.pop("controllers"), SkippedChecks()
        cleanup.callback(_warn_of, skipped)
        cluster = begin(
            Scenario("default", qps=DEFAULT[0], burst=DEFAULT[1], **options),
            controllers,
            root_ca=_ROOT_CA,
            _token_signer=partial(sign, self._token),
            _skipped=skipped,
        )
        self._live = GuardedLive(cluster, 1.0, skipped)
        super().__init__(cluster, NO_LATENCY, cleanup)
        self._live.wire, self.wire.bookmarks = self.wire, False
        self.wire._runner = self._live.runner.run  # calls webhooks
        self._folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="kcm-lite-")))
        self._log = cleanup.enter_context((self._folder / "log").open("ab"))
        # The server needs its own thread, because the caller's may already run an event loop.
        self._thread = cleanup.enter_context(ThreadPoolExecutor(1))
        self._loop = asyncio.Runner()
        cleanup.callback(lambda: self._thread.submit(self._loop.close).result())
        cleanup.callback(lambda: self._wait_for(self._live.runner.close()))
        self._process_cleanup = cleanup.enter_context(ExitStack())

    def _wait_for(self, coroutine: Coroutine[Any, Any, Any]) -> Any:
        return self._thread.submit(self._loop.run, coroutine).result()

    def start(self) -> None:
        """Start the command with a new port, which no earlier process can reach."""
        cleanup = self._process_cleanup
        cleanup.close()
        super().start()
        handler = ApiHandler(self._live, self._token, cluster=self.cluster)
        server, path = AsyncExitStack(), self._folder / f"kubeconfig-{self.starts}"
        url = self._wait_for(server.enter_async_context(listening(handler, 0, grace_period=0.01)))
        cleanup.callback(lambda: self._wait_for(server.aclose()))
        write_private(path, kubeconfig(url, _ROOT_CA, self._token))
        variables = {k: v for k, v in os.environ.items() if k not in cluster_variables()}
        guard = subprocess.Popen(_GUARD, stdin=subprocess.PIPE, process_group=0)
        self._group = cleanup.enter_context(guard).pid
        self._process = subprocess.Popen(
            self._command,
            stdin=subprocess.DEVNULL,
            stdout=self._log,
            stderr=self._log,
            env=variables | {"KUBECONFIG": str(path)},
            process_group=self._group,
        )
        cleanup.enter_context(self._process)
        cleanup.callback(self.crash)

    def crash(self) -> None:
        """Send SIGKILL to the command and its child processes."""
        super().crash()
        with suppress(ProcessLookupError, PermissionError):  # the group has only zombies
            os.killpg(self._group, signal.SIGKILL)
        self._process.kill()  # in case it has left the group

    def calling_webhooks(self, wait: Callable[[str, float], None]) -> AbstractContextManager[Any]:
        """Intercept the requests of a step, unless the operator has not been started yet."""
        server, webhooks = self.cluster.server, self._live.skipped.webhooks
        handle = server.handle

        def intercept(request: Request) -> Any:
            if not self.starts or self.cluster.clock.is_running():  # a step can advance time
                return handle(request)
            attempt, started = webhooks.suspendable(handle, request), time.monotonic()
            with patch.object(server, "handle", handle):  # other clients go on meanwhile
                while True:
                    try:
                        return attempt(request)
                    except Suspended as suspended:
                        errors = self._wait_for(suspended.send())
                    if errors:  # the policy Ignore would make the outcome depend on timing
                        wait(str(errors[0]), time.monotonic() - started)
                        attempt = webhooks.suspendable(handle, request)

        return patch.object(server, "handle", intercept)

    def failed_webhook_calls(self) -> int:
        """Return the count of the served cluster."""
        return self._live.runner.failed_calls

    def tick(self) -> float:
        """Serve requests briefly. Time that a busy machine adds to the tick does not count."""

        async def serve() -> None:
            pacer = self._live.pacer
            pacer.skip(max(0.0, self.cluster.now - pacer.target(0.0)))  # a step can advance time
            simulation = asyncio.create_task(self._live.run())
            await asyncio.sleep(_TICK)
            simulation.cancel()
            self._live.catch_up()

        self._wait_for(serve())
        return _TICK

    def exit_reason(self) -> str:
        """Report the command's exit status."""
        status = self._process.poll()
        return "" if status is None else f"the operator exited with status {status}"

    def output(self) -> str:
        """Return the output of all of this run's processes."""
        return (self._folder / "log").read_text("utf-8", errors="replace")


def _warn_of(skipped: SkippedChecks) -> None:
    if messages := skipped.log.messages():
        lines = ["kcm-lite serve skipped checks of a real cluster:", *messages]
        warnings.warn("\n".join(lines), stacklevel=1)
