"""What upstream's manager did. Run this module to record the quick test's stories again."""

import gzip
import json
from typing import NamedTuple

from tests.fidelity.controllers.managers import UPSTREAM
from tests.fidelity.controllers.random_stories.generate import generate
from tests.fidelity.controllers.random_stories.real import play_real
from tests.support.tools import ROOT

REPLAYED = ROOT / "tests/data/stories/upstream.json.gz"
TIMEOUT = 300  # seconds


class Recording(NamedTuple):
    kubernetes: str
    stories: dict  # the steps, by the story's name
    runs: dict  # a list of runs, by the story's name

    @classmethod
    def load(cls, path):
        return cls(**json.loads(gzip.decompress(path.read_bytes())))

    def save(self, path):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(gzip.compress(json.dumps(self._asdict()).encode(), mtime=0))


def record(stories, timeout=TIMEOUT, copies=1):
    """Play some copies of each story under upstream's manager."""
    copied = {f"{name}-{n}": steps for n in range(copies) for name, steps in stories.items()}
    version, played = play_real(copied, UPSTREAM, timeout)
    runs = {name: [played[f"{name}-{n}"] for n in range(copies)] for name in stories}
    return Recording(version, stories, runs)


RECREATE = {"type": "Recreate", "rollingUpdate": None}
ALL_READY = ["all-ready"]
REAP = ["reap"]
PAUSE = ["spec", {"paused": True}]
RESUME = ["spec", {"paused": False}]


def _rolling(surge, unavailable):
    return {"rollingUpdate": {"maxSurge": surge, "maxUnavailable": unavailable}}


def _update(replicas, strategy, *steps, **spec):
    """Return a story in which a Deployment has just received its second image."""
    spec |= {"replicas": replicas, "strategy": strategy}
    return [["create", "deployments", spec], ALL_READY, ["image", "v2"], *steps]


def replayed_stories():
    """Return a short story for each rule of rollouts, and some random ones."""
    written = {
        "change-of-strategy": _update(
            4, _rolling(4, 0), ALL_READY, ["spec", {"strategy": RECREATE}], REAP
        ),
        "paused-recreate": _update(1, RECREATE, PAUSE, REAP, RESUME, REAP),
        "paused-rollback": _update(1, RECREATE, REAP, ["image", "v1"], PAUSE),
        "paused-without-history": _update(1, RECREATE, PAUSE, RESUME, revisionHistoryLimit=0),
        "paused-until-complete": _update(1, _rolling(1, 0), PAUSE, ALL_READY),
        "scaled-while-stuck": _update(10, _rolling(3, 2), ["spec", {"replicas": 15}]),
        "new-replica-set-deleted": _update(
            6, _rolling(2, 1), ALL_READY, ["delete-set", 0.9], ALL_READY
        ),
        "oldest-first": _update(
            4, _rolling(1, 0), ALL_READY, ALL_READY, ["image", "v1"], ["image", "v3"], ALL_READY
        ),
        "scaled-to-its-size": _update(
            3,
            _rolling(0, 1),
            ["spec", {"strategy": RECREATE}],
            ["spec", {"replicas": 1}],
            ["image", "v3"],
        ),
        "failed-old-pod": _update(1, RECREATE, REAP, ["exit", 0, 137], ["image", "v3"], REAP),
    }
    return written | generate(9, [0, 2, 4, 6, 8, 11, 21, 31, 43, 53, 71])


if __name__ == "__main__":
    record(replayed_stories()).save(REPLAYED)
