"""Turn steps into requests. ``send(method, path, body)`` reaches a real or a simulated server."""

from collections import defaultdict

from tests.fidelity.controllers.random_stories.observe import has_finished, image, observe, state

PREFIXES = {
    "pods": "/api/v1",
    "replicasets": "/apis/apps/v1",
    "deployments": "/apis/apps/v1",
    "jobs": "/apis/batch/v1",
}
LISTS = {resource: f"{prefix}/{resource}" for resource, prefix in PREFIXES.items()}
WORKLOAD = "w"
LONG_AGO = "2020-01-01T00:00:00Z"  # a failure at this time needs no backoff


def play(stories, send, settle):
    """Return a run of each story. ``settle()`` waits for the manager, and then calls `read`."""
    runs = {name: [] for name in stories}
    objects = defaultdict(lambda: defaultdict(list))
    for index in range(max(map(len, stories.values()))):
        playing = [name for name in stories if index < len(stories[name])]
        for name in playing:
            Namespace(send, name).act(stories[name][index], objects[name])
        objects = settle()
        for name in playing:
            runs[name].append(observe(objects[name]))
    return runs


def read(send, lists):
    """Return the objects at each resource's path, by namespace and then by resource."""
    objects = defaultdict(lambda: defaultdict(list))
    for resource, path in lists.items():
        for obj in send("GET", path, None)["items"]:
            objects[obj["metadata"]["namespace"]][resource].append(obj)
    return objects


def _template(image, **spec):
    spec["nodeName"] = "n"  # a pod without a node would be removed immediately when it is deleted
    spec["terminationGracePeriodSeconds"] = 3600
    spec["containers"] = [{"name": "c", "image": image}]
    return {"metadata": {"labels": {"app": WORKLOAD}}, "spec": spec}


def _pick(items, position):
    """Return a list with the item at a position from 0 to 1, unless there are none."""
    return items[int(position * len(items)) :][:1]


class Namespace:
    """Acts as the user and the kubelet of one story."""

    def __init__(self, send, name):
        self.send = send
        self.name = name

    def path(self, resource, obj=None):
        path = f"{PREFIXES[resource]}/namespaces/{self.name}/{resource}"
        return f"{path}/{obj['metadata']['name']}" if obj else path

    def create(self, resource, spec):
        self.send("POST", "/api/v1/namespaces", {"metadata": {"name": self.name}})
        if resource == "jobs":
            rest = {"template": _template("v1", restartPolicy="Never")}
        else:
            rest = {"template": _template("v1"), "selector": {"matchLabels": {"app": WORKLOAD}}}
        body = {"metadata": {"name": WORKLOAD}, "spec": spec | rest}
        self.send("POST", self.path(resource), body)

    def patch(self, resource, objects, **patch):
        for obj in objects:
            self.send("PATCH", self.path(resource, obj), patch)

    def delete(self, resource, objects, **options):
        for obj in objects:
            self.send("DELETE", self.path(resource, obj), options)

    def report(self, pods, phase, *, ready=False, exit_code=None):
        condition = {"type": "Ready", "status": str(ready), "lastTransitionTime": LONG_AGO}
        status = {"phase": phase, "conditions": [condition]}
        if exit_code is not None:
            container = {"name": "c", "image": "x", "imageID": "", "ready": False}
            container["restartCount"] = 0
            container["state"] = {"terminated": {"exitCode": exit_code, "finishedAt": LONG_AGO}}
            status["containerStatuses"] = [container]
        for pod in pods:
            self.send("PATCH", self.path("pods", pod) + "/status", {"status": status})

    def act(self, step, objects):
        """Take one step. It does nothing if there is no object that it applies to."""
        resource = "jobs" if objects["jobs"] else "deployments"
        replica_sets = sorted(objects["replicasets"], key=image)
        match step:
            case ["create", resource, spec]:
                self.create(resource, spec)
            case ["image", name]:
                self.patch(resource, objects[resource], spec={"template": _template(name)})
            case ["spec", spec]:
                self.patch(resource, objects[resource], spec=spec)
            case ["delete-set", position]:
                self.delete("replicasets", _pick(replica_sets, position))
            case ["scale-set", position, count]:
                self.patch("replicasets", _pick(replica_sets, position), spec={"replicas": count})
            case _:
                self._act_on_pods(step, sorted(objects["pods"], key=state), resource)

    def _act_on_pods(self, step, pods, resource):
        terminating = [pod for pod in pods if "terminating" in state(pod)]
        running = [pod for pod in pods if not has_finished(pod)]
        active = [pod for pod in running if pod not in terminating and "orphan" not in state(pod)]
        ready = [pod for pod in active if "ready" in state(pod)]
        match step:
            case ["all-ready"]:
                self.report(active, "Running", ready=True)
            case ["ready", position]:
                unready = [pod for pod in active if pod not in ready]
                self.report(_pick(unready, position), "Running", ready=True)
            case ["unready", position]:
                self.report(_pick(ready, position), "Running")
            case ["exit", position, code]:
                phase = "Failed" if code else "Succeeded"
                self.report(_pick(active, position), phase, exit_code=code)
            case ["delete-pod", position]:
                if resource == "jobs":  # otherwise, the backoff would start at the deletion
                    self.report(_pick(active, position), "Running", exit_code=143)
                self.delete("pods", _pick(active, position))
            case ["reap"]:
                for pod in terminating:
                    if pod in running:
                        self.report([pod], "Failed", exit_code=143)
                    self.delete("pods", [pod], gracePeriodSeconds=0)
            case ["delete-finished"]:
                self.delete("pods", filter(has_finished, pods))
            case ["relabel", position]:
                self.patch("pods", _pick(active, position), metadata={"labels": {"app": "debug"}})
            case ["orphan", position]:
                self.patch("pods", _pick(active, position), metadata={"ownerReferences": None})
            case _:
                raise ValueError(f"unknown step: {step}")
