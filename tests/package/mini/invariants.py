"""Properties that must hold after every write. They use nothing from the manager."""

import math
from collections import Counter

from kcm_lite.api.codec.serial import encode
from kcm_lite.notebook.stories import is_active
from kcm_lite.trace import ApiWrite

FINALIZER = "batch.kubernetes.io/job-tracking"


def owner(obj):
    return obj["metadata"].get("ownerReferences", [{}])[0].get("uid")


def tracked(pod):
    return pod is not None and FINALIZER in pod["metadata"].get("finalizers", [])


def size(rs):
    return rs["spec"]["replicas"] if rs else 0


def running(pod):
    return pod["status"]["phase"] not in ("Succeeded", "Failed")


def ready(pod):
    conditions = pod["status"].get("conditions", [])
    return is_active(pod) and any((c["type"], c["status"]) == ("Ready", "True") for c in conditions)


def bounds(spec):
    """Return the minimum available and the maximum total of a rolling update."""
    replicas, rolling = spec["replicas"], spec["strategy"]["rollingUpdate"]
    surge, unavailable = (
        int(value[:-1]) * replicas / 100 if isinstance(value, str) else value
        for value in (rolling["maxSurge"], rolling["maxUnavailable"])
    )
    return replicas - (int(unavailable) or int(not surge)), replicas + math.ceil(surge)


class Replay:
    """The cluster's state, rebuilt from its trace.

    A manager may act on a stale spec, so the limits come from all recent specs.
    """

    STALE = 100  # seconds
    LAG = 4  # seconds, more than the longest watch lag

    def __init__(self):
        self.objects = {"pods": {}, "replicasets": {}, "deployments": {}, "jobs": {}}
        self.versions = {}  # by UID: each spec, and when it was replaced
        self.counted = {}  # by Job UID: the phases of the pods that lost their finalizer
        self.disturbed = -math.inf  # when a user last added, changed or deleted a pod
        self.born = {}  # by UID
        self.now = 0.0

    def specs(self, uid):
        return [spec for spec, until in self.versions.get(uid, []) if until > self.now - self.STALE]

    def children(self, resource, uid):
        return [obj for obj in self.objects[resource].values() if owner(obj) == uid]

    def store(self, write):
        objects, self.now = self.objects[write.resource], write.t
        old, new = objects.pop(write.name, None), write.new and encode(write.new)
        if write.resource == "pods" and write.agent == "user":
            self.disturbed = write.t
        if new:
            objects[write.name] = new
            versions = self.versions.setdefault(new["metadata"]["uid"], [])
            self.born.setdefault(new["metadata"]["uid"], write.t)
            if versions:
                versions[-1][1] = write.t
            versions.append([new["spec"], math.inf])
        return old, new

    def no_surplus(self, pod):
        specs = self.specs(owner(pod))
        limit = max(spec.get("replicas", spec.get("parallelism")) for spec in specs)
        active = sum(map(is_active, self.children("pods", owner(pod))))
        calm = self.now - self.disturbed > self.STALE
        assert active <= limit or not calm, f"{active} active pods exceed {limit}"

    def recreate_does_not_overlap(self, pod):
        if any(d["spec"]["strategy"]["type"] == "Recreate" for d in self.deployments()):
            (deployment,) = self.deployments()
            sets = self.children("replicasets", deployment["metadata"]["uid"])
            pods = [p for rs in sets for p in self.children("pods", rs["metadata"]["uid"])]
            assert len({owner(p) for p in pods if running(p)}) <= 1, "Recreate overlaps"

    def deployments(self):
        return list(self.objects["deployments"].values())

    def rolling_bounds(self, uid):
        specs = [spec for spec in self.specs(uid) if "rollingUpdate" in spec["strategy"]]
        return [bounds(spec) for spec in specs]

    def max_surge(self, rs):
        # Like upstream, a rollover cannot count a ReplicaSet that its cache does not show yet.
        born = [self.born[r["metadata"]["uid"]] for r in self.children("replicasets", owner(rs))]
        if sum(time > self.now - self.LAG for time in born) > 1:
            return
        if limits := self.rolling_bounds(owner(rs)):
            total = sum(r["spec"]["replicas"] for r in self.children("replicasets", owner(rs)))
            assert total <= max(high for _, high in limits), f"{total} pods exceed maxSurge"

    def max_unavailable(self):
        for deployment in self.deployments():
            limits = self.rolling_bounds(deployment["metadata"]["uid"])
            if len(set(limits)) == 1 and self.now - self.disturbed > self.STALE:
                count = sum(map(ready, self.objects["pods"].values()))
                assert count >= limits[0][0], f"{count} ready pods violate maxUnavailable"

    def counted_once(self, job):
        status, phases = job["status"], self.counted.get(job["metadata"]["uid"], Counter())
        succeeded, failed = status.get("succeeded", 0), status.get("failed", 0)
        assert succeeded + failed == phases.total(), f"{status} does not count {phases}"
        assert succeeded == phases["Succeeded"], f"{status} does not count {phases}"


def check(sandbox, *, duplicates=False):
    """Check a finished run. ``duplicates`` allows the surplus that a lost response can cause."""
    replay = Replay()
    for write in sandbox.trace.of(ApiWrite):
        if write.code >= 300 or write.resource not in replay.objects:
            continue
        old, new = replay.store(write)
        if not write.agent.startswith("manager"):
            continue
        try:
            if write.resource == "pods" and old is None:
                if not duplicates:
                    replay.no_surplus(new)
                replay.recreate_does_not_overlap(new)
            elif write.resource == "pods" and write.verb == "delete" and ready(old):
                # A young pod may be ready without being available yet.
                if not duplicates and replay.born[old["metadata"]["uid"]] < write.t - replay.STALE:
                    replay.max_unavailable()
            elif write.resource == "pods" and tracked(old) and not tracked(new):
                if not is_active(old):
                    replay.counted.setdefault(owner(old), Counter())[old["status"]["phase"]] += 1
            elif write.resource == "replicasets" and size(new) > size(old):
                replay.max_surge(new)
        except AssertionError as error:
            raise AssertionError(f"at {write.t:.3f} s: {error}") from None
    for job in replay.objects["jobs"].values():
        replay.counted_once(job)
