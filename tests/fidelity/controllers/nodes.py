"""Stand-in kubelets: they send heartbeats and report pod status, but run no containers.

kube-scheduler binds the pods. The image of a pod's first container selects what happens next:

- ``exit:N``: the pod runs, then exits with status N.
- ``unready:...``: the pod runs, but does not become ready.
- any other image: the pod becomes ready.

A deleted pod terminates immediately, unless its node's kubelet is stopped.
"""

import threading
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from ipaddress import IPv4Address
from itertools import count

from tests.support.manifests import manifest

HEARTBEAT_PERIOD = 5
CAPACITY = {"cpu": "1000", "memory": "4000Gi", "pods": "1000"}
LEASES = "kube-node-lease"


def now():
    return datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


class Kubelets:
    def __init__(self, api):
        self.api, self.running, self.errors = api, set(), []
        self._stop = threading.Event()
        self._addresses = count(int(IPv4Address("10.244.0.1")))
        self._workers = ThreadPoolExecutor(16)
        self._threads = [threading.Thread(target=f) for f in (self._watch, self._heartbeats)]

    def run(self):
        for thread in self._threads:
            thread.start()

    def cancel(self):
        self._stop.set()

    def join(self):
        """Wait for the threads. The watch ends only after the API server has stopped."""
        for thread in self._threads:
            if thread.ident:
                thread.join()
        self._workers.shutdown()

    def register(self, name, labels, taints=()):
        labels = {"kubernetes.io/hostname": name, "kubernetes.io/os": "linux", **labels}
        annotations = {"volumes.kubernetes.io/controller-managed-attach-detach": "true"}
        node = manifest("v1", "Node", name, spec={"taints": list(taints)})
        node["metadata"] |= {"labels": labels, "annotations": annotations}
        self.api.create(node)
        # If upstream first sees a Lease without renewTime, no later time counts as a renewal.
        spec = {"holderIdentity": name, "renewTime": _renew_time()}
        lease = manifest("coordination.k8s.io/v1", "Lease", name, spec=spec)
        lease["metadata"]["namespace"] = LEASES
        self.api.create(lease)
        self.start(name)

    def start(self, name):
        """Start a node's kubelet: report that the node is ready, and sync its pods."""
        times = {"lastHeartbeatTime": now(), "lastTransitionTime": now()}
        ready = {"type": "Ready", "status": "True", "reason": "KubeletReady", **times}
        status = {"capacity": CAPACITY, "allocatable": CAPACITY, "conditions": [ready]}
        self.running.add(name)
        self.api.patch("Node", name, {"status": status}, "status")
        for pod in self.api.list("Pod", fields=f"spec.nodeName={name}", namespace=""):
            self._workers.submit(self._tolerantly, self._sync, pod)

    def stop(self, name):
        """Stop a node's kubelet, as if the node had lost power."""
        self.running.discard(name)

    def set_ready(self, pod, ready):
        self._report(pod, {"conditions": _conditions(ready)})

    def finish(self, pod, exit_code=0):
        self._report(pod, _terminated(pod, exit_code))

    def _report(self, pod, status, **preconditions):
        meta = pod["metadata"]
        patch = {"metadata": {"uid": meta["uid"], **preconditions}, "status": status}
        return self.api.patch(
            "Pod", meta["name"], patch, "status", meta["namespace"], strategic=True
        )

    def _heartbeats(self):
        # They have their own threads, so that a slow API server cannot make a node look dead.
        with ThreadPoolExecutor(32) as pool:
            while not self._stop.wait(HEARTBEAT_PERIOD):
                patch = {"spec": {"renewTime": _renew_time()}}
                for name in self.running.copy():
                    pool.submit(self._tolerantly, self.api.patch, "Lease", name, patch, "", LEASES)

    def _watch(self):
        for pod in self.api.watch("Pod", self._stop):
            self._workers.submit(self._tolerantly, self._sync, pod)

    def _tolerantly(self, function, *arguments):
        try:
            function(*arguments)
        except Exception as error:
            # After a conflict, the watch delivers the newer object.
            if getattr(error, "status", 0) not in (404, 409) and not self._stop.is_set():
                self.errors.append(repr(error))

    def _sync(self, pod):
        meta, phase = pod["metadata"], pod["status"]["phase"]
        if pod["spec"].get("nodeName") not in self.running:
            return
        image, _, tag = pod["spec"]["containers"][0]["image"].partition(":")
        version = meta["resourceVersion"]
        if "deletionTimestamp" in meta:
            if phase in ("Pending", "Running"):
                self._report(pod, _terminated(pod, 143), resourceVersion=version)
            elif meta["deletionGracePeriodSeconds"]:
                options = {"gracePeriodSeconds": 0, "preconditions": {"uid": meta["uid"]}}
                self.api.delete("Pod", meta["name"], meta["namespace"], **options)
        elif phase == "Pending":
            address = str(IPv4Address(next(self._addresses)))
            status = _running(pod, address, ready=image not in ("unready", "exit"))
            self._report(pod, status, resourceVersion=version)
        elif phase == "Running" and image == "exit":
            self._report(pod, _terminated(pod, int(tag)), resourceVersion=version)


def _renew_time():
    return datetime.now(UTC).isoformat("T", "microseconds")


def _conditions(ready):
    state = {"status": str(ready), "lastTransitionTime": now()}
    return [{"type": name, **state} for name in ("Ready", "ContainersReady")]


def _containers(pod, ready, state):
    common = {"imageID": "", "restartCount": 0, "ready": ready, "state": state}
    return [{"name": c["name"], "image": c["image"], **common} for c in pod["spec"]["containers"]]


def _running(pod, address, ready):
    return {
        "phase": "Running",
        "startTime": now(),
        "podIP": address,
        "podIPs": [{"ip": address}],
        "conditions": _conditions(ready),
        "containerStatuses": _containers(pod, ready, {"running": {"startedAt": now()}}),
    }


def _terminated(pod, exit_code):
    state = {"terminated": {"exitCode": exit_code, "startedAt": now(), "finishedAt": now()}}
    return {
        "phase": "Failed" if exit_code else "Succeeded",
        "conditions": _conditions(False),
        "containerStatuses": _containers(pod, False, state),
    }
