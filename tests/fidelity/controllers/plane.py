"""A control plane like kubeadm's, with a scheduler, stand-in nodes and a controller manager."""

import json
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import NamedTuple

from tests.fidelity.controllers.api import Api
from tests.fidelity.controllers.managers import (
    MINI,
    USER,
    Managers,
    write_certificates,
    write_kubeconfig,
)
from tests.fidelity.controllers.nodes import Kubelets
from tests.support.controlplane import control_plane, kube_scheduler

ZONE = "topology.kubernetes.io/zone"
APISERVER_FLAGS = (
    "--client-ca-file=ca.crt",
    "--enable-admission-plugins=NodeRestriction",
    "--enable-bootstrap-token-auth",
    "--audit-policy-file=audit-policy.json",
    "--audit-log-path=audit.jsonl",
    "--audit-log-maxsize=10000",
)
AUDIT_POLICY = {
    "apiVersion": "audit.k8s.io/v1",
    "kind": "Policy",
    "omitStages": ["RequestReceived", "ResponseStarted"],
    "rules": [
        {"level": "Metadata", "users": [USER]},
        {"level": "Metadata", "userGroups": ["system:serviceaccounts:kube-system"]},
    ],
}


class Plane(NamedTuple):
    folder: Path
    api: Api
    kubelets: Kubelets
    managers: Managers

    def requests(self):
        """Return the audit events of the controller managers' completed requests."""
        lines = (self.folder / "audit.jsonl").read_bytes().split(b"\n")[:-1]
        return [json.loads(line) for line in lines]

    def denied(self):
        """Describe the requests that RBAC denied. Admission also returns 403, which is normal."""
        return sorted(
            {
                f"{event['user']['username']}: {event['verb']} {event['requestURI'].split('?')[0]}"
                for event in self.requests()
                if event.get("annotations", {}).get("authorization.k8s.io/decision") == "forbid"
            }
        )


@contextmanager
def plane(folder, implementation, flags=(), *, nodes=3, timeout=120):
    """Yield a `Plane` whose manager leads. Its nodes are ``node-1``, ``node-2`` and so on."""
    folder.mkdir(mode=0o700, parents=True)
    write_certificates(folder)
    (folder / "audit-policy.json").write_text(json.dumps(AUDIT_POLICY))
    with ExitStack() as after_server, ExitStack() as stack:
        client = stack.enter_context(control_plane(folder, *APISERVER_FLAGS))
        api = Api(client.kubeconfig, timeout=timeout)
        kubelets, managers = Kubelets(api), Managers(api, folder, implementation, flags)
        after_server.callback(api.close)
        after_server.callback(kubelets.join)
        stack.callback(kubelets.cancel)
        stack.callback(managers.close)
        write_kubeconfig(folder)
        if implementation == MINI:
            managers.prepare_for_mini()
        managers.start()
        stack.enter_context(kube_scheduler(folder))
        api.wait_for("Namespace", "kube-node-lease")
        kubelets.run()
        for index in range(nodes):
            kubelets.register(f"node-{index + 1}", {ZONE: f"zone-{'abc'[index % 3]}"})
        managers.wait_for_leader()
        # The API server taints new nodes as not ready, until the manager removes the taint.
        api.wait_for_list(
            "Node", lambda all: not any(n["spec"].get("taints") for n in all), timeout=60
        )
        yield Plane(folder, api, kubelets, managers)
