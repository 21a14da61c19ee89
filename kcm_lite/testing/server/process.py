"""Start the ``kcm-lite serve`` subprocess, capture its output and report crashes."""

import os
import re
import signal
import subprocess
import sys
import threading
import warnings
from collections import deque
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from http.client import HTTPException
from itertools import pairwise
from pathlib import Path

_KEPT_LINES = 500
_MAX_LINE_LENGTH = 4096
_EXIT_SECONDS = 5.0

served_ports: set[int] = set()
"""The ports of the servers that this process has started and not yet stopped."""


class ServerProcess(subprocess.Popen[str]):
    """A server whose output is read continuously, because a full pipe would block it.

    Attributes:
        notices: The messages that the server has logged about denied requests and skipped checks.
    """

    def __init__(
        self, arguments: Sequence[str], variables: Mapping[str, str], cwd: Path | None
    ) -> None:
        super().__init__(
            [sys.executable, "-m", "kcm_lite", "serve", *arguments],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            cwd=cwd,
            env={**os.environ, **variables, "PYTHONIOENCODING": "utf-8"},
            encoding="utf-8",
            errors="replace",
        )
        self._lines: deque[str] = deque(maxlen=_KEPT_LINES)
        self.notices: dict[str, list[str]] = {"denied": [], "skipped": []}
        self._reported = set[str]()
        pairs = [f"{a}={b}" for a, b in pairwise(arguments)]
        self._strict = "--skipped-checks=error" in (*arguments, *pairs)
        self._port = 0
        self._internal_errors = 0
        self._exit_expected = False
        self._startup_over = threading.Event()
        self._reader = threading.Thread(target=self._drain, name="kcm-lite-output", daemon=True)
        self._reader.start()

    def _drain(self) -> None:
        assert self.stdout is not None
        with suppress(ValueError, OSError):  # the caller closed the pipe, as communicate() does
            while line := self.stdout.readline(_MAX_LINE_LENGTH):
                self._lines.append(line)
                self._internal_errors += line.startswith("kcm-lite: internal error")
                if match := re.match(r"kcm-lite: (denied|skipped): (.*)", line):
                    self.notices[match[1]].append(match[2])
                elif match := re.match(r"Serving .* on https://127\.0\.0\.1:(\d+)", line):
                    self._port = int(match[1])
                elif self._port and line.startswith("export KUBECONFIG="):
                    self._startup_over.set()
        self._startup_over.set()

    def _final_output(self) -> str:
        self._reader.join()
        return "".join(self._lines).strip()

    def wait_until_serving(self) -> None:
        """Wait until the kubeconfig works.

        Raises:
            RuntimeError: The server exited instead.
        """
        self._startup_over.wait()
        if not self._port:
            self._exit_expected = True
            raise RuntimeError(f"kcm-lite serve did not start: {self._final_output()}")
        served_ports.add(self._port)

    def terminate(self) -> None:
        """Stop the server deliberately."""
        if sys.platform == "win32" and self.poll() is None:
            self._exit_expected = True  # the status will be 1, the same as after a crash
        super().terminate()

    @contextmanager
    def tolerating_exit(self) -> Iterator[None]:
        """Explain a failed request by the exit of the server, which closes its sockets first.

        Raises:
            RuntimeError: The server died.
        """
        try:
            yield
        except OSError, HTTPException:
            with suppress(subprocess.TimeoutExpired):
                self.wait(_EXIT_SECONDS)
            self.raise_if_died()
            if self.poll() is None:
                warnings.warn("kcm-lite serve stopped responding", stacklevel=1)

    def raise_if_died(self) -> None:
        """Raise `RuntimeError` if the server exited unexpectedly. The exit is reported once."""
        if self._exit_expected or self.poll() in (None, 0, -signal.SIGINT, -signal.SIGTERM):
            return
        self._exit_expected = True
        raise RuntimeError(
            f"kcm-lite serve died with exit status {self.returncode}. "
            f"Its last output:\n{self._final_output()}"
        )

    def warn_of_internal_errors(self) -> None:
        """Warn if the server logged internal errors, because they may have affected the test."""
        count, self._internal_errors = self._internal_errors, 0
        if count:
            output = "".join(self._lines.copy()).strip()
            message = f"kcm-lite serve had {count} internal error(s). Its last output:\n{output}"
            warnings.warn(message, stacklevel=1)

    def report_skipped_checks(self, skipped: Sequence[str] | None = None) -> None:
        """Warn of skipped checks, by default those that were logged but not reported yet.

        Raises:
            RuntimeError: The server was started with ``--skipped-checks=error``.
        """
        if skipped is None:
            skipped = [line for line in self.notices["skipped"] if line not in self._reported]
        self._reported.update(skipped)
        if skipped:
            message = "\n".join(["kcm-lite serve skipped checks of a real cluster:", *skipped])
            if self._strict:
                raise RuntimeError(message)
            warnings.warn(message, stacklevel=1)

    def stop(self, timeout: float) -> None:
        """Terminate the server, and kill it if it is still running after ``timeout`` seconds."""
        served_ports.discard(self._port)
        self.terminate()
        try:
            self.wait(timeout)
        except subprocess.TimeoutExpired:
            self._exit_expected = True
            self.kill()
        self._reader.join()
