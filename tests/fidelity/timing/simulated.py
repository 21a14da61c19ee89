"""Play the stories with `Cluster.wait`, and compare them with a recording."""

from kcm_lite import Cluster, WaitError
from kcm_lite.api.codec.serial import encode
from kcm_lite.sim.report.history import accepted_writes
from tests.fidelity.timing.stories import NAME, STORIES, TIMEOUT, manifests_of, observe, outcome_of

TOLERANCE = {"seconds": 3, "share": 0.2}

EARLY_PROBE = "A real kubelet also probes a new container before the first period has ended."
KNOWN_DIFFERENCES = {
    "rollout-default-probe": EARLY_PROBE,
    "rollout-threshold": EARLY_PROBE,
    "rollout-one-second-app": EARLY_PROBE,
    "job-countdown": "The simulator does not know how long a loop takes.",
}


def replay(name):
    """Return a story's steps and pods, in the form of a recording."""
    story = STORIES[name]
    ref = f"{story['kind']}/{NAME}"
    controllers = ["deployment", "replicaset", "statefulset", "job", "garbage-collector"]
    with Cluster(nodes=1, release="1.34", controllers=controllers, detail=False) as cluster:
        steps = [_step(cluster, ref, manifest) for manifest in manifests_of(story)]
    pods = {}
    for write, pod in accepted_writes(cluster.trace, resource="pods"):
        record = pods.setdefault(pod.metadata.uid, {})
        observe(record, encode(pod), write.t, deleted=write.new is None)
    return {"steps": steps, "pods": [*pods.values()]}


def _step(cluster, ref, manifest):
    if manifest:
        cluster.apply(manifest)
    else:
        cluster.delete(ref, propagation="Foreground")
    try:
        seconds = cluster.wait(ref, outcome_of if manifest else "delete", TIMEOUT)
    except WaitError:
        return ["timeout", TIMEOUT]
    return [outcome_of(cluster.read(ref)) if manifest else "deleted", round(seconds, 1)]


def agree(real, simulated):
    """Compare the number of pods, and each step's outcome and time."""
    steps = zip(real["steps"], simulated["steps"], strict=True)
    return len(real["pods"]) == len(simulated["pods"]) and all(
        outcome == our_outcome
        and abs(our_seconds - seconds) <= TOLERANCE["seconds"] + TOLERANCE["share"] * seconds
        for (outcome, seconds), (our_outcome, our_seconds) in steps
    )


def compare(name, real):
    """Return a story's entry in the report."""
    simulated = replay(name)
    entry = {"agree": agree(real, simulated), "real": real, "simulated": simulated}
    return entry if entry["agree"] else entry | {"why": KNOWN_DIFFERENCES.get(name, "")}
