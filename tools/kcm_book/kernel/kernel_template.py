"""A process that imports what most notebooks need, and forks a kernel for each of them.

Each line of input has a working directory and a connection file, and is answered with the process
ID of the new kernel. No notebook's code ever runs in this process, so every kernel starts afresh.
"""

import gc
import json
import os
import signal
import sys
from contextlib import suppress
from importlib import import_module

# pandas, ipywidgets and plotly.io are missing, because their imports test for a running kernel.
PRELOADED = (
    "ipykernel.kernelapp",
    "kcm_lite.notebook",
    "kcm_lite.sim.scenario.run",
    "nbformat",
    "numpy",
    "plotly.graph_objs._figure",
)


def fork_kernels() -> str:
    """Return the connection file in each kernel. The template itself exits when its input ends."""

    def reap(*_: object) -> None:
        with suppress(ChildProcessError):
            while os.waitpid(-1, os.WNOHANG)[0]:
                pass

    signal.signal(signal.SIGCHLD, reap)
    for line in sys.stdin:
        folder, connection_file = json.loads(line)
        if (pid := os.fork()) == 0:
            signal.signal(signal.SIGCHLD, signal.SIG_DFL)
            os.setsid()
            os.chdir(folder)
            os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
            os.dup2(2, 1)
            return str(connection_file)
        print(pid, flush=True)  # noqa: T201
    sys.exit()


def run_kernel(connection_file: str) -> None:
    """Run a kernel until it has shut down."""
    application = import_module("ipykernel.kernelapp").IPKernelApp.instance()
    # Otherwise, IPython writes each cell to the user's own history, and waits for the disk.
    application.initialize(["-f", connection_file, "--HistoryManager.hist_file=:memory:"])
    application.start()
    # At exit, ipykernel closes the sockets for output before it stops the control thread. If that
    # thread is still answering the shutdown request, it prints a traceback or waits for a timeout.
    application.control_thread.stop()
    application.control_thread.join()


if __name__ == "__main__":
    os.environ["JPY_PARENT_PID"] = str(os.getpid())  # a kernel exits with its parent
    sys.modules["debugpy"] = None  # type: ignore[assignment]  # nobody debugs a build
    gc.disable()  # the imports create no garbage
    for name in PRELOADED:
        import_module(name)
    gc.freeze()
    gc.enable()
    run_kernel(fork_kernels())
