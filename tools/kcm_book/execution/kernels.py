"""Start kernels as copies of one process, which saves each of them a second of imports."""

import json
import os
import signal
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from jupyter_client.connect import KernelConnectionInfo
from jupyter_client.manager import AsyncKernelManager
from jupyter_client.provisioning.local_provisioner import LocalProvisioner

from kcm_lite.notebook.chapter.unsaved import SAVED_ONLY

TEMPLATE = Path(__file__).parents[1] / "kernel/kernel_template.py"
ISOLATED = {SAVED_ONLY: "1"}
"""The outputs come from the files, even if an author has run an edit in an open notebook."""


class IsolatedKernelManager(AsyncKernelManager):
    """Starts a kernel as a new process."""

    async def start_kernel(self, **options: Any) -> None:  # type: ignore[override]
        """Start it with `ISOLATED` in its environment."""
        await super().start_kernel(**options | {"env": os.environ | ISOLATED})


class ForkedProcess:
    """The part of ``Popen`` that a provisioner needs, for a process that is not our child."""

    stdin = stdout = stderr = None

    def __init__(self, pid: int) -> None:
        self.pid = pid

    def poll(self) -> int | None:
        """Return None while the process runs. Only its parent knows the exit status."""
        return None if Path(f"/proc/{self.pid}").exists() else 0

    wait = poll  # the provisioner waits only after the exit

    def send_signal(self, number: int) -> None:
        """Send a signal to the process."""
        os.kill(self.pid, number)

    def terminate(self) -> None:
        """Send SIGTERM, which a kernel gets if it is slow to shut down."""
        self.send_signal(signal.SIGTERM)

    def kill(self) -> None:
        """Send SIGKILL."""
        self.send_signal(signal.SIGKILL)


@contextmanager
def kernel_managers() -> Iterator[Callable[[], AsyncKernelManager]]:
    """Yield a function that returns a new kernel's manager. Forking is safe only on Linux."""
    if sys.platform != "linux":
        yield IsolatedKernelManager
        return
    lock = threading.Lock()
    with subprocess.Popen(
        [sys.executable, "-P", TEMPLATE],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        # A fork would lose NumPy's threads.
        env={**os.environ, **ISOLATED, "OPENBLAS_NUM_THREADS": "1"},
        start_new_session=True,  # Ctrl-C is for the build, which then stops the kernels
    ) as template:

        class Provisioner(LocalProvisioner):
            async def launch_kernel(self, cmd: list[str], **kwargs: Any) -> KernelConnectionInfo:
                assert template.stdin and template.stdout
                request = json.dumps([kwargs["cwd"], cmd[cmd.index("-f") + 1]])
                with lock:
                    print(request, file=template.stdin, flush=True)
                    answer = template.stdout.readline()
                if not answer:
                    sys.exit("\nERROR: no kernel can start; the cause is shown above")
                self.pid = self.pgid = int(answer)
                self.process = ForkedProcess(self.pid)  # type: ignore[assignment]
                return self.connection_info

        def new_manager() -> AsyncKernelManager:
            manager = AsyncKernelManager()
            manager.provisioner = Provisioner(kernel_spec=manager.kernel_spec, parent=manager)
            return manager

        yield new_manager
