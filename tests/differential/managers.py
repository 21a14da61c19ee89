"""Start and stop controller managers. Both implementations get the same command line."""

import json
import os
import subprocess
import sys
from base64 import b64encode
from datetime import UTC, datetime, timedelta

import yaml
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from tests.support.programs import require
from tests.support.tools import ROOT

UPSTREAM, OURS = "upstream", "kcm-lite"
USER = "system:kube-controller-manager"
LEASE = {"kind": "Lease", "name": "kube-controller-manager", "namespace": "kube-system"}

KUBEADM_FLAGS = (
    "--allocate-node-cidrs=true",
    "--authentication-kubeconfig=controller-manager.conf",
    "--authorization-kubeconfig=controller-manager.conf",
    "--bind-address=127.0.0.1",
    "--client-ca-file=ca.crt",
    "--cluster-cidr=10.244.0.0/16",
    "--cluster-name=kubernetes",
    "--cluster-signing-cert-file=ca.crt",
    "--cluster-signing-key-file=ca.key",
    "--controllers=*,bootstrapsigner,tokencleaner",
    "--kubeconfig=controller-manager.conf",
    "--leader-elect=true",
    "--requestheader-client-ca-file=ca.crt",
    "--root-ca-file=ca.crt",
    "--service-account-private-key-file=server.key",
    "--service-cluster-ip-range=10.96.0.0/12",
    "--use-service-account-credentials=true",
)
TEST_FLAGS = (
    "--secure-port=0",
    # A busy machine must not cost the leader its lease.
    "--leader-elect-lease-duration=40s",
    "--leader-elect-renew-deadline=35s",
)
SHORT_PERIODS = (
    "--horizontal-pod-autoscaler-sync-period=2s",
    "--node-monitor-grace-period=40s",
    "--node-monitor-period=1s",
    "--pvclaimbinder-sync-period=2s",
)


class Managers:
    """The controller manager processes of one control plane. They share one log."""

    def __init__(self, api, folder, implementation, flags):
        self.api, self.folder, self.implementation = api, folder, implementation
        self.flags = (*KUBEADM_FLAGS, *TEST_FLAGS, *flags)
        self.log = folder / "controller-manager.log"
        self.processes = []

    def start(self, *flags, implementation=None):
        """Start a replica, by default of the implementation under test, and return its process."""
        if (implementation or self.implementation) == UPSTREAM:
            program = [require("kube-controller-manager")]
        else:
            program = [sys.executable, "-m", "kcm_lite", "controller-manager"]
        env = {**os.environ, "PYTHONPATH": str(ROOT), "PYTHONUNBUFFERED": "1"}
        with self.log.open("ab") as log:
            process = subprocess.Popen(
                [*program, *self.flags, *flags], cwd=self.folder, env=env, stdout=log, stderr=log
            )
        self.processes.append(process)
        return process

    def stop(self):
        """Send SIGTERM to every replica and wait for it to exit. The lease stays."""
        for process in self.processes.copy():
            process.terminate()
            process.wait(self.api.timeout)
            self.processes.remove(process)

    def kill(self, *processes):
        """Send SIGKILL to the given replicas."""
        for process in processes:
            process.kill()
            process.wait()
            self.processes.remove(process)

    def restart(self, *flags, implementation=None):
        """Replace all replicas with a new one, without waiting for the lease to expire."""
        self.stop()
        if self.api.get(**LEASE):
            self.api.delete(**LEASE)
        process = self.start(*flags, implementation=implementation)
        self.wait_for_leader()
        return process

    def leader(self):
        """Return the identity that holds the lease, or an empty string."""
        lease = self.api.get(**LEASE)
        return lease["spec"].get("holderIdentity", "") if lease else ""

    def wait_for_leader(self, other_than=""):
        def new_leader():
            self.check()
            return (leader := self.leader()) != other_than and leader

        return self.api.wait(new_leader, "a leader", timeout=60)

    def check(self):
        codes = [p.returncode for p in self.processes if p.poll() is not None]
        assert not codes, f"the controller manager exited with status {codes[0]}"


def write_certificates(folder):
    """Write the cluster's CA (``ca.crt``, ``ca.key``) and the manager's client certificate."""
    keys = {name: ec.generate_private_key(ec.SECP256R1()) for name in ("ca", "client")}
    issuer, start = x509.Name.from_rfc4514_string("CN=kubernetes"), datetime.now(UTC)
    subjects = {"ca": issuer, "client": x509.Name.from_rfc4514_string(f"CN={USER}")}
    pem, form = serialization.Encoding.PEM, serialization.PrivateFormat.TraditionalOpenSSL
    for name, key in keys.items():
        certificate = (
            x509.CertificateBuilder(issuer, subjects[name], key.public_key())
            .serial_number(x509.random_serial_number())
            .not_valid_before(start - timedelta(hours=1))
            .not_valid_after(start + timedelta(days=3650))
            .add_extension(x509.BasicConstraints(ca=name == "ca", path_length=None), critical=True)
            .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), False)
            .sign(keys["ca"], hashes.SHA256())
        )
        (folder / f"{name}.crt").write_bytes(certificate.public_bytes(pem))
        private = key.private_bytes(pem, form, serialization.NoEncryption())
        (folder / f"{name}.key").write_bytes(private)


def write_kubeconfig(folder):
    """Write the manager's kubeconfig: the administrator's, but with the client certificate."""
    config = yaml.safe_load((folder / "kubeconfig").read_bytes())
    config["users"][0]["user"] = {
        "client-certificate-data": b64encode((folder / "client.crt").read_bytes()).decode(),
        "client-key-data": b64encode((folder / "client.key").read_bytes()).decode(),
    }
    (folder / "controller-manager.conf").write_text(json.dumps(config))
