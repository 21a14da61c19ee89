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

from tests.support.manifests import manifest
from tests.support.programs import require
from tests.support.tools import ROOT

UPSTREAM, OURS, MINI = "upstream", "kcm-lite", "mini"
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
BESIDE_MINI = ("--controllers=-replicaset,-deployment,-job,*", "--leader-elect=false")
MINI_RULES = (
    ("", "pods", "list watch create update delete"),
    ("", "events", "create"),
    ("apps", "replicasets", "get list watch create update delete"),
    ("apps", "deployments", "get list watch update"),
    ("apps", "replicasets/status deployments/status", "update"),
    ("batch", "jobs", "get list watch"),
    ("batch", "jobs/status", "update"),
    ("coordination.k8s.io", "leases", "get update"),
)
"""What the small manager needs in addition, because it uses no service accounts."""


class Managers:
    """The controller manager processes of one control plane. They share one log."""

    def __init__(self, api, folder, implementation, flags):
        self.api, self.folder, self.implementation = api, folder, implementation
        self.flags = (*KUBEADM_FLAGS, *TEST_FLAGS, *flags)
        self.lease = LEASE | {"name": "my-manager"} if implementation == MINI else LEASE
        self.log = folder / "controller-manager.log"
        self.processes = []
        self.companions = []

    def prepare_for_mini(self):
        """Grant the small manager its permissions, and start the controllers that it lacks."""
        group = "rbac.authorization.k8s.io"
        rules = [
            {"apiGroups": [name], "resources": resources.split(), "verbs": verbs.split()}
            for name, resources, verbs in MINI_RULES
        ]
        role = {"apiGroup": group, "kind": "ClusterRole", "name": MINI}
        binding = {"roleRef": role, "subjects": [{"kind": "User", "name": USER}]}
        self.api.create(manifest(f"{group}/v1", "ClusterRole", MINI) | {"rules": rules})
        self.api.create(manifest(f"{group}/v1", "ClusterRoleBinding", MINI) | binding)
        flags = [flag for flag in self.flags if not flag.startswith("--controllers")]
        command = [require("kube-controller-manager"), *flags, *BESIDE_MINI]
        self.companions.append(self._spawn(command, self.folder / "companion.log"))

    def start(self, *flags, implementation=None):
        """Start a replica, by default of the implementation under test, and return its process."""
        implementation = implementation or self.implementation
        if implementation == UPSTREAM:
            command = [require("kube-controller-manager"), *self.flags]
        elif implementation == MINI:
            known = [flag for flag in self.flags if flag.startswith(("--kubeconfig", "--kube-api"))]
            command = [sys.executable, "-m", "kcm_lite.mini", *known]
        else:
            command = [sys.executable, "-m", "kcm_lite", "controller-manager", *self.flags]
        if self.lease != LEASE:  # upstream's replicas too, so that a story can hand it over
            command.append(f"--leader-elect-resource-name={self.lease['name']}")
        self.processes.append(process := self._spawn([*command, *flags], self.log))
        return process

    def _spawn(self, command, log_path):
        env = {**os.environ, "PYTHONPATH": str(ROOT), "PYTHONUNBUFFERED": "1"}
        with log_path.open("ab") as log:
            return subprocess.Popen(command, cwd=self.folder, env=env, stdout=log, stderr=log)

    def close(self):
        """Kill every process."""
        for process in self.processes + self.companions:
            process.kill()
            process.wait()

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
        if self.api.get(**self.lease):
            self.api.delete(**self.lease)
        process = self.start(*flags, implementation=implementation)
        self.wait_for_leader()
        return process

    def leader(self):
        """Return the identity that holds the lease, or an empty string."""
        lease = self.api.get(**self.lease)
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
