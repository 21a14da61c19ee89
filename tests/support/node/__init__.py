"""A real one-node cluster whose pods run real containers, without Docker or an image registry.

The cluster runs in private Linux namespaces, which have no route to the outside. The images
``busybox:1`` and ``busybox:2`` exist. There is no kube-proxy or DNS, so the only Service that works
is ``kubernetes``, at its cluster IP. There are no cgroups, so resource limits have no effect.

This module runs in the test's process, and `tests.support.node.boot` runs inside the namespaces.
"""

import os
import shutil
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.support.programs import require, unavailable
from tests.support.tools import ROOT

COMMAND_TIMEOUT = 600
NAMESPACES = ("--net", "--mount", "--ipc", "--uts")
UNSHARE = ("unshare", *NAMESPACES, "--pid", "--fork", "--kill-child", "--mount-proc")
KUBERNETES = (
    "etcd",
    "kube-apiserver",
    "kube-controller-manager",
    "kube-scheduler",
    "kubectl",
    "kubelet",
)


class Node:
    """Runs commands inside the cluster's namespaces, as its administrator."""

    def __init__(self, unshare_pid, env):
        # unshare is in all of the namespaces except the PID namespace, which only its child enters.
        pid_namespace = f"--pid=/proc/{unshare_pid}/ns/pid_for_children"
        self._enter = ["nsenter", f"--target={unshare_pid}", *NAMESPACES, pid_namespace]
        self._env = env

    def run(self, *command, stdin=None):
        """Run a command in the current directory, and return its standard output.

        Raises:
            RuntimeError: The command failed. The message includes its output.
        """
        result = subprocess.run(
            # Entering a mount namespace resets the working directory.
            [*self._enter, "env", f"--chdir={Path.cwd()}", *command],
            input=stdin or "",
            env=self._env,
            capture_output=True,
            text=True,
            timeout=COMMAND_TIMEOUT,
        )
        if result.returncode:
            summary = f"{' '.join(map(str, command))} exited with status {result.returncode}"
            raise RuntimeError(f"{summary}:\n{result.stdout}{result.stderr}")
        return result.stdout

    def kubectl(self, *arguments, stdin=None):
        """Run kubectl with `run`."""
        return self.run("kubectl", *arguments, stdin=stdin)


@contextmanager
def real_node(folder, controllers="*"):
    """Yield a `Node` that is ready for pods, or skip the test if this machine cannot run one.

    Args:
        folder: An empty directory for the cluster's configuration and logs.
        controllers: The value of kube-controller-manager's ``--controllers``. The controllers that
            every pod needs (``boot.ESSENTIAL_CONTROLLERS``) always run.
    """
    _require_namespaces()
    runtime, folder = _require_runtime(), folder.absolute()
    for name in KUBERNETES:
        require(name)
    # Nothing else is inherited, because settings such as HTTPS_PROXY are wrong in the namespaces.
    env = {
        "HOME": str(folder),  # for kubectl's cache
        "KUBECONFIG": str(folder / "kubeconfig"),
        "PATH": f"{runtime / 'bin'}:{os.environ['PATH']}",
    }
    command = [*UNSHARE, sys.executable, "-m", f"{__name__}.boot", folder, runtime, controllers]
    # The cluster exits when its standard input closes, as it does if this process is killed.
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with (
        (folder / "boot.log").open("wb") as log,
        subprocess.Popen(command, cwd=ROOT, env=env, stderr=log, **pipes) as process,
    ):
        if process.stdout.readline() != b"ready\n":
            process.wait()
            error = (folder / "boot.log").read_text(errors="replace")
            raise RuntimeError(f"the node did not start; its logs are in {folder}\n{error}")
        yield Node(process.pid, env)


def python_volumes(*extra_paths):
    """Return the ``volumes`` and ``volumeMounts`` with which a container can run the host's Python.

    Each path is mounted read-only at the same path as on the host. A container that does not run as
    root needs permission to read the paths themselves, but not their parents.

    Args:
        extra_paths: More files or directories, such as ``sys.prefix`` for `sys.executable`.
    """
    system = [path for path in ("/usr", "/lib", "/lib64") if Path(path).exists()]
    paths = dict.fromkeys(Path(p).absolute() for p in (*system, sys.base_prefix, *extra_paths))
    volumes, mounts = [], []
    for index, path in enumerate(paths):
        name = f"host-{index}"
        # containerd would create a missing path on the host.
        volumes.append({"name": name, "hostPath": {"path": str(path.resolve(strict=True))}})
        mounts.append({"name": name, "mountPath": str(path), "readOnly": True})
    return volumes, mounts


def _require_namespaces():
    """Skip the test even if programs are required, because installing one would not help."""
    if sys.platform != "linux":
        pytest.skip(f"a real node needs Linux, but this system is {sys.platform}")
    if os.geteuid() != 0:
        pytest.skip("a real node needs root")
    if not (shutil.which("unshare") and shutil.which("nsenter")):
        pytest.skip("a real node needs a system with util-linux's unshare and nsenter")
    probe = subprocess.run([*UNSHARE, "true"], capture_output=True, text=True)
    if probe.returncode:
        pytest.skip(f"a real node needs permission to create namespaces: {probe.stderr.strip()}")


def _require_runtime():
    """Return the directory that ``.ci/node-programs`` filled."""
    if setting := os.environ.get("KCM_LITE_NODE_PROGRAMS"):
        if not Path(setting, "bin/containerd").exists():
            reason = f"KCM_LITE_NODE_PROGRAMS={setting} was not created by .ci/node-programs"
            pytest.fail(reason, pytrace=False)
        return Path(setting).absolute()
    release = Path("/etc/os-release")
    if not (release.exists() and "ID=debian" in release.read_text().splitlines()):
        pytest.skip("a real node needs Debian's container runtime, but this system is not Debian")
    unavailable(
        "KCM_LITE_NODE_PROGRAMS is not set; run .ci/node-programs (see tests/fidelity/README.md)"
    )
