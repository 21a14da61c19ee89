"""A real etcd and kube-apiserver, with RBAC and without controllers or nodes."""

import secrets
import subprocess
import time
from contextlib import ExitStack, contextmanager, suppress
from datetime import UTC, datetime

from kcm_lite.manager.pki import self_signed
from kcm_lite.serve.kubeconfig import kubeconfig
from tests.fidelity.apiserver.client import Client
from tests.support.ports import reserved_port
from tests.support.programs import require

STARTUP_TIMEOUT = 180
# Disable these in a simulated server that is compared with this one. They write in the
# background, so a test's result would depend on whether they have run yet.
ABSENT_COMPONENTS = ["kubelet", "scheduler", "provisioner", "attacher", "loadbalancer"]


@contextmanager
def control_plane(folder, *apiserver_flags, address="127.0.0.1", port=0):
    """Run a control plane that keeps its data and logs in a folder; yield an admin `Client`.

    The API server listens on ``address`` and ``port``. By default, the system chooses a free port.
    """
    with reserved_port(address, port) as port:
        yield from _run(folder, apiserver_flags, address, port)


def _run(folder, apiserver_flags, address, port):
    etcd, apiserver = require("etcd"), require("kube-apiserver")
    token = secrets.token_hex()
    chain, key = self_signed("localhost", [address], datetime.now(UTC), elliptic=True)
    (folder / "server.crt").write_bytes(chain)
    (folder / "server.key").write_bytes(key)
    (folder / "tokens.csv").write_text(f"{token},admin,1,system:masters\n")
    (folder / "kubeconfig").write_text(kubeconfig(f"https://{address}:{port}", chain, token))
    # etcd has no authentication, so it listens on Unix sockets in the test's private folder.
    clients, peers = "unix://clients:0", "unix://peers:0"
    etcd_flags = [
        "--unsafe-no-fsync",
        "--enable-grpc-gateway=false",
        f"--listen-client-urls={clients}",
        f"--advertise-client-urls={clients}",
        f"--listen-peer-urls={peers}",
        f"--initial-advertise-peer-urls={peers}",
        f"--initial-cluster=default={peers}",
    ]
    flags = [
        f"--etcd-servers={clients}",
        f"--bind-address={address}",
        f"--advertise-address={address}",
        f"--secure-port={port}",
        "--endpoint-reconciler-type=none",
        "--tls-cert-file=server.crt",
        "--tls-private-key-file=server.key",
        "--token-auth-file=tokens.csv",
        "--authorization-mode=Node,RBAC",
        "--allow-privileged",
        "--service-account-key-file=server.crt",
        "--service-account-signing-key-file=server.key",
        "--service-account-issuer=https://kubernetes.default.svc.cluster.local",
        "--service-cluster-ip-range=10.96.0.0/12",
        *apiserver_flags,
    ]
    with ExitStack() as stack:
        processes = []
        for program, arguments in ((etcd, etcd_flags), (apiserver, flags)):
            log = stack.enter_context((folder / f"{program.name}.log").open("wb"))
            process = subprocess.Popen([program, *arguments], cwd=folder, stdout=log, stderr=log)
            processes.append(stack.enter_context(process))
            stack.callback(process.kill)
        client = Client(folder / "kubeconfig")
        _wait_until_ready(client, processes, folder)
        yield client


@contextmanager
def kube_scheduler(folder):
    """Run kube-scheduler for the control plane in a folder. It listens on no port."""
    flags = ["--kubeconfig=kubeconfig", "--leader-elect=false", "--secure-port=0"]
    command = [require("kube-scheduler"), *flags]
    with (
        (folder / "kube-scheduler.log").open("wb") as log,
        subprocess.Popen(command, cwd=folder, stdout=log, stderr=log) as process,
    ):
        try:
            yield
        finally:
            process.kill()


def _wait_until_ready(client, processes, folder):
    # The server creates its namespaces in the background, and /readyz does not wait for that.
    namespaces = "default", "kube-node-lease", "kube-public", "kube-system"
    paths = ["/readyz", *(f"/api/v1/namespaces/{name}" for name in namespaces)]
    deadline = time.monotonic() + STARTUP_TIMEOUT
    while time.monotonic() < deadline and all(p.poll() is None for p in processes):
        with suppress(OSError):
            if all(client.request("GET", path).status == 200 for path in paths):
                return
        time.sleep(0.2)
    logs = "\n".join(log.read_text(errors="replace")[-2000:] for log in folder.glob("*.log"))
    raise RuntimeError(f"the control plane did not start:\n{logs}")
