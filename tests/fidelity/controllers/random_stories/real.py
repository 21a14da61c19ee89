"""Play stories on a real API server, beside upstream's garbage collector.

A quiet period does not show that a manager is idle, because the machine may be busy. We therefore
also change the readiness of a pod in a spare Deployment and a spare Job, and wait for their
statuses. Watches and work queues keep their order, so the manager has then taken up all earlier
events. A step has settled when no story's objects change during several such probes.
"""

import os
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path

from tests.fidelity.controllers.api import Api, ApiError
from tests.fidelity.controllers.managers import MINI, OURS, UPSTREAM
from tests.fidelity.controllers.random_stories.steps import LISTS, WORKLOAD, Namespace, play, read
from tests.support.controlplane import control_plane
from tests.support.programs import require
from tests.support.tools import ROOT

CONTROLLERS = "replicaset,deployment,job"
FLAGS = (
    "--kubeconfig=kubeconfig",
    "--leader-elect=false",
    "--kube-api-qps=2000",
    "--kube-api-burst=2000",
)
# The small manager does not accept that a pod finished before it was created.
MINI_WITHOUT_BACKOFF = (
    "from kcm_lite.mini import __main__, job; job.BACKOFF_BASE = 0; __main__.main()"
)
EVENTS = {"events": "/api/v1/events?fieldSelector=reason%3DUnsupported"}
PROBES = {"deployments": "readyReplicas", "jobs": "ready"}
RETRY_SECONDS = 2.5  # after conflicts, the Job controller retries in 1 s and then in 2 s


def play_real(stories, manager, timeout):
    """Return the server's version, and a run of each story."""
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        plane = control_plane(folder, "--disable-admission-plugins=ServiceAccount")
        kubeconfig = stack.enter_context(plane).kubeconfig
        api = stack.enter_context(closing(Api(kubeconfig, timeout=timeout)))
        version = api.call("GET", "/version")
        log = stack.enter_context((folder / "managers.log").open("ab"))
        env = os.environ | {"PYTHONPATH": str(ROOT)}
        for command in _commands(manager, f"{version['major']}.{version['minor']}"):
            process = subprocess.Popen(command, cwd=folder, env=env, stdout=log, stderr=log)
            stack.enter_context(process)
            stack.callback(process.kill)
        send = partial(_send, api)
        for resource in PROBES:
            Namespace(send, f"probe-{resource}").create(resource, {})
        try:
            return version["gitVersion"], play(stories, send, partial(_settle, api, stories))
        except TimeoutError as error:
            error.add_note(Path(log.name).read_text(errors="replace")[-3000:])
            raise


def _commands(manager, release):
    upstream = [require("kube-controller-manager"), *FLAGS, "--secure-port=0"]
    collector = [*upstream, "--controllers=garbagecollector"]
    full = [sys.executable, "-m", "kcm_lite", "controller-manager", *FLAGS, "--secure-port=0"]
    full += [f"--controllers={CONTROLLERS}", f"--emulated-version={release}"]
    return {
        UPSTREAM: [[*collector, f"--controllers={CONTROLLERS}"]],
        OURS: [collector, full],
        MINI: [collector, [sys.executable, "-c", MINI_WITHOUT_BACKOFF, *FLAGS]],
    }[manager]


def _send(api, method, path, body):
    headers = [("Content-Type", "application/merge-patch+json")] if method == "PATCH" else []
    try:
        return api.call(method, path, body, headers)
    except ApiError as error:
        if error.status != 404:  # the manager can remove an object in the middle of a step
            raise
        return None


def _probe(api, ready):
    send = partial(_send, api)
    for resource in PROBES:
        namespace = Namespace(send, f"probe-{resource}")
        pods = api.wait_for_list("Pod", bool, namespace=namespace.name)
        namespace.report(pods, "Running", ready=ready)
    for resource, field in PROBES.items():
        path = Namespace(send, f"probe-{resource}").path(resource)
        api.wait_until(
            partial(api.call, "GET", f"{path}/{WORKLOAD}"),
            lambda obj, field=field: obj["status"].get(field, 0) == int(ready),
            f"the manager to sync {resource}",
        )


def _settle(api, stories):
    deadline = time.monotonic() + api.timeout
    before = None
    while True:
        retried_at = time.monotonic() + (RETRY_SECONDS if before else 0)
        _probe(api, ready=True)
        time.sleep(max(retried_at - time.monotonic(), 0))
        _probe(api, ready=False)
        objects = read(partial(_send, api), LISTS | EVENTS)
        changing = [name for name in stories if not before or objects[name] != before[name]]
        changing += [name for name in stories if _has_garbage(objects[name])]
        if not changing:
            return objects
        if time.monotonic() > deadline:
            raise TimeoutError(f"these stories do not settle: {' '.join(changing)}")
        before = objects


def _has_garbage(objects):
    """Return whether the garbage collector has yet to delete a pod."""
    uids = {obj["metadata"]["uid"] for items in objects.values() for obj in items}
    return any(
        owner["uid"] not in uids and "deletionTimestamp" not in pod["metadata"]
        for pod in objects.get("pods", [])
        for owner in pod["metadata"].get("ownerReferences", [])
    )
