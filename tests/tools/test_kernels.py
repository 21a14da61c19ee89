"""The build stops the kernels that it has forked."""

import asyncio
import subprocess
import sys

import pytest
from jupyter_client.provisioning.local_provisioner import LocalProvisioner

from kcm_book.execution.kernels import ForkedProcess


@pytest.mark.skipif(sys.platform != "linux", reason="kernels are forked only on Linux")
@pytest.mark.parametrize("method", ["terminate", "kill"])
def test_a_kernel_can_exit_just_before_it_gets_a_signal(method):
    with subprocess.Popen(["true"]) as exited:
        pass
    provisioner = LocalProvisioner()
    provisioner.process = ForkedProcess(exited.pid)
    asyncio.run(getattr(provisioner, method)())
    assert asyncio.run(provisioner.poll()) == 0
