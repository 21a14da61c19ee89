"""The build stops the kernels that it has forked."""

import asyncio
import subprocess
import sys
import tempfile

import pytest
from jupyter_client.provisioning.local_provisioner import LocalProvisioner
from nbclient.exceptions import DeadKernelError
from nbformat.v4 import new_code_cell, new_notebook

from kcm_book.execution.client import new_client
from kcm_book.execution.kernels import ForkedProcess, kernel_managers

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="kernels are forked only on Linux")

# As on a busy machine, the control thread pauses just before it uses its socket for output.
PAUSE_THE_CONTROL_THREAD = """
import threading, time

class PausingPublisher(type(get_ipython().kernel.iopub_thread)):
    @property
    def _event_pipe(self):
        socket = super()._event_pipe
        if threading.current_thread() is get_ipython().kernel.control_thread:
            time.sleep(0.2)
        return socket

get_ipython().kernel.iopub_thread.__class__ = PausingPublisher
"""
RECORD_THE_EXIT = "import atexit, pathlib; atexit.register(pathlib.Path('exited').touch)"


def run_in_a_forked_kernel(folder, *sources):
    notebook = new_notebook(cells=[new_code_cell(source) for source in sources])
    with kernel_managers() as new_manager, tempfile.TemporaryDirectory() as sockets:
        manager = new_manager()
        manager.transport = "ipc"
        manager.ip = f"{sockets}/kernel"
        manager.shutdown_wait_time = 120  # so that no signal ends the kernel on a busy machine
        new_client(notebook, manager, timeout=120).execute(cwd=str(folder), cleanup_kc=True)


@pytest.mark.slow
def test_a_kernel_with_a_slow_control_thread_exits_without_an_error(tmp_path, capfd):
    run_in_a_forked_kernel(tmp_path, RECORD_THE_EXIT, PAUSE_THE_CONTROL_THREAD)
    assert capfd.readouterr().err == ""
    assert (tmp_path / "exited").exists()


@pytest.mark.slow
def test_a_kernel_can_exit_without_a_shutdown_request(tmp_path):
    with pytest.raises(DeadKernelError):
        run_in_a_forked_kernel(tmp_path, "import asyncio; exit(); await asyncio.Event().wait()")


@pytest.mark.parametrize("method", ["terminate", "kill"])
def test_a_kernel_can_exit_just_before_it_gets_a_signal(method):
    with subprocess.Popen(["true"]) as exited:
        pass
    provisioner = LocalProvisioner()
    provisioner.process = ForkedProcess(exited.pid)
    asyncio.run(getattr(provisioner, method)())
    assert asyncio.run(provisioner.poll()) == 0
