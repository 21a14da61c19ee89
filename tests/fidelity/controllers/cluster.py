"""What a story works with: an admin client for its namespace, and views of objects."""

import subprocess

from tests.fidelity.controllers.api import Api
from tests.fidelity.controllers.plane import ZONE
from tests.support.manifests import manifest
from tests.support.programs import require

WRITES = {"create", "update", "patch", "delete", "deletecollection"}


class Cluster(Api):
    """An `Api` for the story's namespace. Start the names of cluster-scoped objects with it.

    Attributes:
        folder: The control plane's files, such as ``ca.crt``.
        kubelets: Stops and starts kubelets, and changes the status of pods.
        managers: Restarts the controller manager. Only for exclusive stories.
        on_own_nodes: Pod spec fields that select the nodes from `add_node`.
    """

    def __init__(self, plane, namespace):
        super().__init__(plane.api.kubeconfig, namespace, plane.api.timeout)
        self.folder, self.kubelets, self.managers = plane.folder, plane.kubelets, plane.managers
        self._plane, self._resources = plane, plane.api._resources
        self.on_own_nodes = {
            "nodeSelector": {"story": namespace},
            "tolerations": [{"key": "story", "value": namespace}],
        }

    def add_namespace(self, name):
        """Create a namespace, and wait until pods can be created in it."""
        self.create(manifest("v1", "Namespace", name))
        self.wait_for("ServiceAccount", "default", namespace=name, timeout=60)

    def add_node(self, suffix, labels=None):
        """Add a ready node that other stories' pods avoid, and return its name."""
        name, story = f"{self.namespace}-{suffix}", self.namespace
        taint = {"key": "story", "value": story, "effect": "NoSchedule"}
        self.kubelets.register(name, {"story": story, ZONE: story, **(labels or {})}, [taint])
        self.wait_for("Node", name, lambda node: node["spec"]["taints"] == [taint])
        return name

    def wait_for_event(self, kind, name, reason, namespace=None):
        """Wait for an event about an object, and return its message."""
        fields = f"involvedObject.kind={kind},involvedObject.name={name},reason={reason}"
        return self.wait(
            lambda: self.list("Event", fields=fields, namespace=namespace),
            f"the event {reason} for {kind} {name}",
        )[0]["message"]

    def writes(self):
        """Return the manager's writes in the namespace, as ``(verb, resource, name, code)``."""
        return [
            (
                event["verb"],
                "/".join(filter(None, (target["resource"], target.get("subresource")))),
                target.get("name", ""),
                event["responseStatus"]["code"],
            )
            for event in self._plane.requests()
            if event["verb"] in WRITES
            and (target := event["objectRef"]).get("namespace") == self.namespace
        ]

    def kubectl(self, *arguments):
        options = ["--kubeconfig=kubeconfig", "--cache-dir=cache", f"--namespace={self.namespace}"]
        command = [require("kubectl"), *options, *arguments]
        done = subprocess.run(
            command, cwd=self.folder, capture_output=True, text=True, timeout=self.timeout
        )
        assert done.returncode == 0, done.stderr
        return done.stdout


def status_is(**fields):
    """Return a condition: the status has these fields. A field that is not set counts as 0."""
    return lambda found: all(found["status"].get(k, 0) == v for k, v in fields.items())


def conditions(found):
    """Return an object's conditions as ``{type: "status reason"}``."""
    return {
        condition["type"]: f"{condition['status']} {condition.get('reason', '')}".strip()
        for condition in found.get("status", {}).get("conditions") or ()
    }


def names(objects):
    return sorted(found["metadata"]["name"] for found in objects)


def stable(value, *ignored):
    """Return a copy without the given keys, timestamps, UIDs and other generated fields."""
    if isinstance(value, list):
        return [stable(item, *ignored) for item in value]
    if not isinstance(value, dict):
        return value
    generated = ("uid", "resourceVersion", "managedFields", *ignored)
    return {
        key: stable(item, *ignored)
        for key, item in value.items()
        if key not in generated and not key.endswith(("Time", "Timestamp"))
    }
