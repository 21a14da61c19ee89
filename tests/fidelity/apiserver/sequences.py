"""Random sequences of ordinary requests, to compare a sandbox with a real API server.

A sequence works on two objects of one kind, as a controller would: it reads, changes what it has
read, and writes that back. One request in five has an ordinary mistake. Each server plays the
sequence separately, so that the requests have its own UIDs and resource versions.
"""

import copy
import json
import random
from contextlib import closing, contextmanager
from urllib.parse import quote

from kcm_lite import Sandbox
from kcm_lite.mini.connection import content_type
from tests.fidelity.apiserver.custom import INTEGER, STRING, array, fields
from tests.support import manifests
from tests.support.serve import collection_of

STEPS = 14
MISTAKE_SHARE = 0.2
NAMES = "a", "b"
SCALE = {"specReplicasPath": ".spec.replicas", "statusReplicasPath": ".status.replicas"}
WIDGETS = manifests.crd(
    "sequences",
    fields(
        spec=fields(replicas=INTEGER, size=INTEGER | {"default": 1}, tags=array(STRING)),
        status=fields(replicas=INTEGER, phase=STRING),
    ),
    subresources={"status": {}, "scale": SCALE},
)


def pod():
    spec = {
        "containers": [manifests.CONTAINER],
        "automountServiceAccountToken": False,
        "serviceAccountName": "default",  # a sandbox has no admission plugin that sets it
        "schedulerName": "absent",  # the real server has no scheduler
    }
    return manifests.manifest("v1", "Pod", spec=spec)


def image(name):
    return {"containers": [{"name": "c", "image": name}]}


REPLICAS = [{"spec": {"replicas": count}} for count in (0, 1, 5, -1)]
TEMPLATES = [{"spec": {"template": {"spec": image("app:2")}}}, {"spec": {"minReadySeconds": 5}}]
COUNTS = [{"replicas": 2}, {"replicas": 3, "readyReplicas": 1}, {"observedGeneration": 1}]
RULE = {"apiGroups": [""], "resources": ["pods"], "verbs": ["get"]}
PORT = {"name": "http", "port": 80}
HEADLESS = {"clusterIP": "None", "selector": {"app": "a"}, "ports": [PORT]}

# For each kind: a valid object, changes to it, and changes to its status. Some are invalid.
KINDS = {
    "ConfigMap": (
        manifests.config_map(color="red"),
        [{"data": {"color": "blue"}}, {"data": {"size": "2"}}, {"immutable": True}],
        [],
    ),
    "Secret": (
        manifests.secret(password="a"),
        [{"data": {"password": "Yg=="}}, {"stringData": {"b": "c"}}, {"data": {"b": "s3cret!"}}],
        [],
    ),
    "Pod": (
        pod(),
        [
            {"spec": {"containers": [manifests.CONTAINER | {"image": "app:2"}]}},
            {"spec": {"activeDeadlineSeconds": 60}},
            {"spec": {"nodeSelector": {"disk": "ssd"}}},
        ],
        [{"phase": "Running"}, {"phase": "Failed", "reason": "Evicted"}],
    ),
    "Service": (
        manifests.manifest("v1", "Service", spec=HEADLESS),
        [{"spec": {"selector": {"app": "b"}}}, {"spec": {"ports": [PORT | {"port": 81}]}}],
        [],
    ),
    "ReplicaSet": (manifests.replica_set(), REPLICAS + TEMPLATES, COUNTS),
    "Deployment": (manifests.deployment(), REPLICAS + TEMPLATES, COUNTS),
    "StatefulSet": (manifests.stateful_set(), REPLICAS + TEMPLATES, COUNTS),
    "Job": (
        manifests.job(),
        [{"spec": {"parallelism": 2}}, {"spec": {"suspend": True}}, {"spec": {"completions": 3}}],
        [{"active": 1}, {"failed": 1}],
    ),
    "CronJob": (
        manifests.cron_job(),
        [{"spec": {"schedule": "0 * * * *"}}, {"spec": {"failedJobsHistoryLimit": 2}}],
        [{"lastScheduleTime": "2026-01-01T00:00:00Z"}],
    ),
    "Lease": (
        manifests.manifest("coordination.k8s.io/v1", "Lease", spec={"holderIdentity": "a"}),
        [{"spec": {"holderIdentity": "b"}}, {"spec": {"leaseDurationSeconds": 15}}],
        [],
    ),
    "Role": (
        manifests.manifest("rbac.authorization.k8s.io/v1", "Role", rules=[RULE]),
        [
            {"rules": [RULE | {"verbs": ["list"]}]},
            {"rules": [RULE, RULE | {"resources": ["events"]}]},
        ],
        [],
    ),
    "Widget": (
        manifests.widget("sequences", spec={"replicas": 1}),
        [*REPLICAS, {"spec": {"size": 2}}, {"spec": {"tags": ["x"]}}],
        [{"replicas": 2}, {"phase": "Ready"}],
    ),
}
SCALABLE = "ReplicaSet", "Deployment", "StatefulSet", "Widget"
OWNER = {"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": "1", "controller": True}
METADATA = [
    {"labels": {"tier": "web"}},
    {"labels": {"tier": "db"}},
    {"annotations": {"note": "x"}},
    {"finalizers": ["example.com/hold"]},
    {"finalizers": []},
    {"ownerReferences": [OWNER]},
]
DELETE_OPTIONS = [
    {"dryRun": ["All"]},
    {"gracePeriodSeconds": 0},
    {"propagationPolicy": "Background"},
    {"propagationPolicy": "Foreground"},
    {"propagationPolicy": "Orphan"},
]
LIST_QUERIES = "", "labelSelector=tier%3Dweb", "fieldSelector=metadata.name%3Da", "limit=1"


def merged(obj, change):
    if not (isinstance(obj, dict) and isinstance(change, dict)):
        return copy.deepcopy(change)
    return copy.deepcopy(obj) | {key: merged(obj.get(key), item) for key, item in change.items()}


class Sequence:
    """Chooses each request. The choices depend only on the seed, and not on the responses."""

    def __init__(self, seed, namespace):
        self.rng = random.Random(seed)
        self.kind = self.rng.choice([*KINDS, "Widget", "Pod"])
        self.template, self.changes, self.statuses = KINDS[self.kind]
        self.collection = collection_of(self.template, namespace)
        self.seen = {name: [self.new(name)] for name in NAMES}
        self.continue_token = ""

    def new(self, name):
        return merged(self.template, {"metadata": {"name": name}})

    def observe(self, response):
        if response.get("kind") == self.kind and "resourceVersion" in response["metadata"]:
            self.seen.get(response["metadata"]["name"], []).append(response)
        if "items" in response:
            self.continue_token = response["metadata"].get("continue", "")

    def next(self, step):
        makers = [self.create, self.get, self.list, self.delete]
        makers += [self.update, self.patch, self.apply] * 2
        if self.statuses:
            makers += [self.status] * 2
        if self.kind in SCALABLE:
            makers += [self.scale] * 2
        if self.kind == "Pod":
            makers += [self.evict, self.bind]
        make = self.rng.choice(makers if step else [self.create, self.create, self.apply])
        name = self.rng.choices(NAMES, weights=[4, 1])[0] if step else NAMES[0]
        method, suffix, query, body = make(name)
        if method != "GET" and self.rng.random() < 0.1:
            query = f"{query}&dryRun=All"
        # A read has no body in which to make a mistake, so the writes have a larger share.
        if body and self.rng.random() < MISTAKE_SHARE * 1.25:
            body = copy.deepcopy(body)
            self.rng.choice(MISTAKES)(body)
        query = query.strip("&")
        return method, self.collection + suffix + (f"?{query}" if query else ""), body

    def change(self):
        if self.rng.random() < 0.4:
            return {"metadata": self.rng.choice(METADATA)}
        return self.rng.choice(self.changes)

    def read(self, name):
        """Return the latest response about an object, or sometimes a stale one."""
        is_stale = self.rng.random() < 0.15
        return self.seen[name][-2:][0 if is_stale else -1]

    def manager(self):
        return self.rng.choice(["", "", "", "fieldManager=updater"])

    def create(self, name):
        change = self.rng.choice([{}, self.change()])
        return "POST", "", self.manager(), merged(self.new(name), change)

    def get(self, name):
        return "GET", f"/{name}", "", None

    def list(self, name):
        query = self.rng.choice(LIST_QUERIES)
        if query == "limit=1":
            query += f"&continue={quote(self.continue_token)}"
        return "GET", "", query, None

    def update(self, name):
        base = self.rng.choice([self.read(name)] * 3 + [self.new(name)])
        return "PUT", f"/{name}", self.manager(), merged(base, self.change())

    def patch(self, name):
        return "PATCH", f"/{name}", self.manager(), self.change()

    def applier(self):
        force = self.rng.choice(["true", "false"])
        return f"force={force}&fieldManager={self.rng.choice(['first', 'second'])}"

    def apply(self, name):
        return "PATCH", f"/{name}", self.applier(), merged(self.new(name), self.change())

    def status(self, name):
        change = {"status": self.rng.choice(self.statuses)}
        head = {key: self.new(name)[key] for key in ("apiVersion", "kind", "metadata")}
        requests = [
            ("PUT", f"/{name}/status", self.manager(), merged(self.read(name), change)),
            ("PATCH", f"/{name}/status", self.manager(), change),
            ("PATCH", f"/{name}/status", self.applier(), head | change),
        ]
        return self.rng.choice(requests)

    def scale(self, name):
        change = self.rng.choice(REPLICAS)
        scale = manifests.manifest("autoscaling/v1", "Scale", name, **change)
        requests = [
            ("GET", f"/{name}/scale", "", None),
            ("PUT", f"/{name}/scale", self.manager(), scale),
            ("PATCH", f"/{name}/scale", self.manager(), change),
        ]
        return self.rng.choice(requests)

    def evict(self, name):
        return "POST", f"/{name}/eviction", "", manifests.manifest("policy/v1", "Eviction", name)

    def bind(self, name):
        binding = manifests.manifest("v1", "Binding", name, target={"name": "absent"})
        return "POST", f"/{name}/binding", "", binding

    def delete(self, name):
        same_object = {"uid": self.read(name)["metadata"].get("uid", "1")}
        requests = [
            ("DELETE", f"/{name}", "", None),
            ("DELETE", f"/{name}", "", {"preconditions": same_object}),
            ("DELETE", f"/{name}", "", self.rng.choice(DELETE_OPTIONS)),
            ("DELETE", f"/{name}", "propagationPolicy=Foreground", None),
            ("DELETE", "", "labelSelector=tier%3Dweb", None),
        ]
        return self.rng.choice(requests)


def without(*path):
    def mistake(body):
        for key in path[:-1]:
            body = body.get(key, {})
        body.pop(path[-1], None)

    return mistake


def setting(change):
    return lambda body: body.update(merged(body, change))


def misspelling(body):
    part = next((body[key] for key in ("spec", "status") if key in body), body)
    part["nodeselector"] = {"disk": "ssd"}


def converting_integers(convert):
    def mistake(body):
        for key, value in body.items():
            if type(value) is int and key != "generation":
                body[key] = convert(value)
            elif isinstance(value, dict) and key != "metadata":
                mistake(value)

    return mistake


MISTAKES = [
    without("kind"),
    without("apiVersion"),
    without("metadata", "name"),
    without("metadata", "resourceVersion"),
    setting({"metadata": {"name": "b"}}),
    setting({"metadata": {"namespace": "other"}}),
    setting({"metadata": {"labels": {"tier": "not valid"}}}),
    setting({"metadata": {"labels": {"version": 2}}}),
    setting({"metadata": {"lables": {"tier": "web"}}}),
    misspelling,
    converting_integers(float),
    converting_integers(str),
]


# ---- comparison

GENERATED = {"creationTimestamp", "deletionTimestamp", "lastTransitionTime", "resourceVersion"}
IDENTIFIERS = {"uid", "controller-uid", "batch.kubernetes.io/controller-uid"}


def comparable(value, identifiers):
    """Number the UIDs, and drop other generated values and the stated differences."""
    if isinstance(value, list):
        return [comparable(item, identifiers) for item in value]
    if not isinstance(value, dict):
        return value
    result = {}
    for key, item in sorted(value.items()):
        if key in IDENTIFIERS:
            item = identifiers.setdefault(item, len(identifiers) + 1)
        elif key in GENERATED:
            item = bool(item)
        else:
            item = comparable(item, identifiers)
        if key != "managedFields":  # a sandbox adds those only on demand
            result[key] = item
    return result


def outcome(response, warnings, identifiers):
    if response.get("status") == "Failure":
        return "rejected"  # with several errors, the servers may report different ones
    response = copy.deepcopy(response)
    if "items" in response:
        response["metadata"] = {"continue": bool(response["metadata"].get("continue"))}
    document = comparable(response, identifiers)
    return json.dumps([document, sorted(warnings)])  # as text, because 2.0 == 2


def play(seed, namespace, send):
    """Yield each request of a sequence, with its response and its comparable outcome."""
    sequence = Sequence(seed, namespace)
    identifiers = {}
    for step in range(STEPS):
        request = sequence.next(step)
        response, warnings = send(*request)
        if "dryRun" not in request[1]:
            sequence.observe(response)
        # A sandbox gives the UID of a dry run to the next object too.
        known = dict(identifiers) if "dryRun" in request[1] else identifiers
        yield request, response, outcome(response, warnings, known)


def real_sender(client, namespace):
    client.create(manifests.manifest("v1", "Namespace", namespace))
    client.create(manifests.manifest("v1", "ServiceAccount", "default"), namespace)

    def send(method, path, body):
        response = client.request(method, path, body, {"Content-Type": content_type(method, path)})
        warnings = []
        for header in response.headers.get_all("Warning", []):
            text = json.loads(header.removeprefix("299 - "))
            if text.startswith("unknown field"):
                warnings.append(text)
        return response.json(), warnings

    return send


@contextmanager
def sandbox_sender(namespace):
    with closing(Sandbox(controllers=[], nodes=0)) as sandbox:
        sandbox.apply(WIDGETS)
        sandbox.ensure_namespace(namespace)
        sandbox.run_for(1)

        def send(*request):
            sandbox.log.clear()
            response = sandbox.call(lambda connection: connection.request(*request))
            return response, [text.partition(": ")[2] for *_, text in sandbox.log]

        yield send


def first_difference(client, seed, namespace):
    """Describe a sequence up to the first request that gets different answers, if there is one."""
    lines = [f"sequence {seed}"]
    with sandbox_sender(namespace) as send:
        ours = play(seed, namespace, send)
        real = play(seed, namespace, real_sender(client, namespace))
        for (request, answer, found), (_, real_answer, expected) in zip(ours, real, strict=True):
            method, path, body = request
            lines.append(f"{method} {path} {json.dumps(body)}")
            if found != expected:
                lines.append(f"sandbox: {found} {answer.get('message', '')}")
                lines.append(f"real: {expected} {real_answer.get('message', '')}")
                return "\n".join(lines)
    return ""
