"""Generate the stories of a seed. Odd numbers are Deployments, and even numbers are Jobs."""

from random import Random

STEPS = 16
LIMITS = (
    (0, 1),
    (1, 0),
    (2, 2),
    ("25%", "25%"),
    ("25%", "25%"),
    ("100%", 0),
    (0, "10%"),
    (1, "100%"),
    ("50%", 1),
)


def generate(seed, numbers):
    """Return the steps of each story by its name. A story does not depend on the others."""
    return {f"s{number}": _story(Random(f"{seed}/{number}"), number) for number in numbers}


def _story(random, number):
    if number % 2:
        steps, moves = _deployment(random)
    else:
        steps, moves = _job(random, is_plain=number % 4 == 0)
    weights, builders = zip(*moves, strict=True)
    while len(steps) < STEPS:
        (build,) = random.choices(builders, weights)
        steps.append(build())
    return steps


def _strategy(random):
    if random.random() < 0.2:
        return {"type": "Recreate", "rollingUpdate": None}
    surge, unavailable = random.choice(LIMITS)
    limits = {"maxSurge": surge, "maxUnavailable": unavailable}
    return {"type": "RollingUpdate", "rollingUpdate": limits}


def _deployment(random):
    spec = {
        "replicas": random.randint(1, 6),
        "strategy": _strategy(random),
        "revisionHistoryLimit": random.choice([0, 1, 10]),
        "progressDeadlineSeconds": 9000,
    }
    moves = [
        (4, lambda: ["image", f"v{random.randint(1, 4)}"]),
        (3, lambda: ["spec", {"replicas": random.randint(0, 8)}]),
        (1, lambda: ["spec", {"paused": True}]),
        (1.5, lambda: ["spec", {"paused": False}]),
        (1, lambda: ["spec", {"strategy": _strategy(random)}]),
        (6, lambda: ["ready", random.random()]),
        (1, lambda: ["unready", random.random()]),
        (1, lambda: ["delete-pod", random.random()]),
        (1, lambda: ["exit", random.random(), 137]),
        (2.5, lambda: ["reap"]),
        (0.5, lambda: ["relabel", random.random()]),
        (0.5, lambda: ["orphan", random.random()]),
        (0.5, lambda: ["delete-set", random.random()]),
        (0.5, lambda: ["scale-set", random.random(), random.randint(0, 6)]),
    ]
    return [["create", "deployments", spec], ["all-ready"]], moves


def _job(random, is_plain):
    """A plain Job has only the fields that the small manager supports."""
    spec = {"parallelism": random.randint(1, 4), "backoffLimit": random.choice([0, 2, 4, 6, 6])}
    if random.random() < 0.85:
        spec["completions"] = random.randint(2, 8)
    moves = [
        (4, lambda: ["exit", random.random(), 0]),
        (2.5, lambda: ["exit", random.random(), random.choice([1, 42])]),
        (2, lambda: ["ready", random.random()]),
        (2, lambda: ["reap"]),
        (2, lambda: ["spec", {"parallelism": random.randint(0, 5)}]),
        (1, lambda: ["delete-pod", random.random()]),
        (1, lambda: ["delete-finished"]),
        (0.4, lambda: ["orphan", random.random()]),
        (0.2, lambda: ["spec", {"activeDeadlineSeconds": 1}]),
        (0.3, lambda: ["spec", {"backoffLimit": random.randint(0, 3)}]),
    ]
    if not is_plain:
        _add_policies(random, spec)
        moves.append((0.8, lambda: ["spec", {"suspend": True}]))
        moves.append((2, lambda: ["spec", {"suspend": False}]))
    return [["create", "jobs", spec]], moves


def _add_policies(random, spec):
    if "completions" in spec and random.random() < 0.7:
        spec["completionMode"] = "Indexed"
        if random.random() < 0.5:
            spec["backoffLimitPerIndex"] = random.randint(0, 2)
            spec["maxFailedIndexes"] = random.randint(0, 2)
        if random.random() < 0.3:
            rule = random.choice([{"succeededCount": 2}, {"succeededIndexes": "1"}])
            spec["successPolicy"] = {"rules": [rule]}
    if random.random() < 0.5:
        actions = ["Ignore", "FailJob", "FailIndex" if "backoffLimitPerIndex" in spec else "Count"]
        rule = {"action": random.choice(actions), "onExitCodes": {"operator": "In", "values": [42]}}
        spec["podFailurePolicy"] = {"rules": [rule]}
    elif random.random() < 0.5:
        spec["podReplacementPolicy"] = "Failed"
