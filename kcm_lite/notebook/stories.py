"""Short stories that compare a reader's controller manager with the full controllers."""

import textwrap
from collections.abc import Awaitable, Callable
from contextlib import closing
from typing import Any, NamedTuple

from kcm_lite.api.codec.serial import encode
from kcm_lite.sim import Sandbox
from kcm_lite.sim.faults.types import CrashManager
from kcm_lite.sim.manifests.workloads import workload

LAG = 0.2
"""The watch lag in seconds, which is long enough to expose a sync that trusts a stale cache."""

MAX_WRITES = 1500
"""No story needs a fifth of this, so a manager that exceeds it is in a loop."""

MAX_RATE = 10_000
"""The highest QPS and burst of the small manager, whose rate limit cannot be turned off."""

FULL = ("replicaset", "deployment", "job", "garbage-collector")


class Runaway(Exception):
    """The manager does not stop writing."""


class Outcome(NamedTuple):
    """How a story ended.

    Attributes:
        created: The number of pods that were created.
        peak: The highest number of active pods.
        status: A summary of the final status.
    """

    created: int
    peak: int
    status: str

    def __str__(self) -> str:
        return f"{self.created} created, peak {self.peak}, {self.status}"


def wait(sandbox: Sandbox, seconds: int) -> None:
    """Advance time, but stop early if the manager is in a loop."""
    for _ in range(seconds):
        sandbox.run_for(1)
        if sandbox.transport.writes > MAX_WRITES:
            raise Runaway(f"more than {MAX_WRITES:,} writes in {sandbox.now:.0f} seconds")


def begin(sandbox: Sandbox, kind: str, seconds: int = 10, **spec: Any) -> str:
    """Create a workload, advance time, and return the workload's reference."""
    sandbox.apply(workload(kind, "web", **spec))
    wait(sandbox, seconds)
    return f"{kind.lower()}/web"


def _scale(sandbox: Sandbox) -> str:
    ref = begin(sandbox, "ReplicaSet", replicas=3)
    for replicas in (10, 4):
        sandbox.scale(ref, replicas)
        wait(sandbox, 10)
    return ref


def _deleted_pod(sandbox: Sandbox) -> str:
    ref = begin(sandbox, "ReplicaSet", replicas=3)
    for pod in sandbox.read_all("pods")[:1]:
        sandbox.delete(f"pod/{pod['metadata']['name']}")
    wait(sandbox, 10)
    return ref


def _adoption(sandbox: Sandbox) -> str:
    template = workload("ReplicaSet", "web")["spec"]["template"]
    metadata = template["metadata"] | {"name": "orphan"}
    sandbox.apply(template | {"apiVersion": "v1", "kind": "Pod", "metadata": metadata})
    wait(sandbox, 5)
    return begin(sandbox, "ReplicaSet", replicas=3)


def _quota(sandbox: Sandbox) -> str:
    quota = {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "pods"}}
    sandbox.apply(quota | {"spec": {"hard": {"pods": "4"}}})
    wait(sandbox, 1)
    return begin(sandbox, "ReplicaSet", replicas=10)


def _job(seconds: int, command: str, **spec: Any) -> Story:
    return lambda sandbox: begin(sandbox, "Job", seconds, command=command, **spec)


def _job_crash(sandbox: Sandbox) -> str:
    ref = begin(sandbox, "Job", 3, command="sleep 5", completions=4, parallelism=2)
    sandbox.inject(CrashManager(at=7.0))
    wait(sandbox, 55)
    return ref


def _update(sandbox: Sandbox, ref: str) -> str:
    sandbox.set_image(ref, {"app": "app:2"})
    wait(sandbox, 40)
    return ref


def _rollout(**spec: Any) -> Story:
    return lambda sandbox: _update(sandbox, begin(sandbox, "Deployment", **spec))


def _rollback(sandbox: Sandbox) -> str:
    ref = _update(sandbox, begin(sandbox, "Deployment", replicas=3))
    sandbox.rollout.undo(ref)
    wait(sandbox, 40)
    return ref


def _pause(sandbox: Sandbox) -> str:
    ref = begin(sandbox, "Deployment", replicas=3)
    sandbox.rollout.pause(ref)
    sandbox.scale(ref, 5)
    return _update(sandbox, ref)


type Story = Callable[[Sandbox], str]
"""Acts on a sandbox, and returns the reference of the object whose status is compared."""

STORIES: dict[str, Story] = {
    "scale up and down": _scale,
    "deleted pod": _deleted_pod,
    "adoption": _adoption,
    "quota": _quota,
    "Job completes": _job(45, "sleep 5", completions=6, parallelism=2),
    "Job fails": _job(60, "sleep 1; exit 1", backoffLimit=2),
    "Job deadline": _job(50, "sleep 600", completions=2, parallelism=2, activeDeadlineSeconds=10),
    "crash during a Job": _job_crash,
    "rolling update": _rollout(replicas=8),
    "Recreate": _rollout(replicas=4, strategy={"type": "Recreate"}),
    "rollback": _rollback,
    "scale while paused": _pause,
}


def full_controllers(**options: Any) -> Sandbox:
    """Return a sandbox that runs the full controllers in place of a supplied manager."""
    sandbox = Sandbox(controllers=FULL, **options)
    sandbox.manager = sandbox._built_in  # so that faults apply to them
    return sandbox


def both_managers(**options: Any) -> dict[str, Sandbox]:
    """Return two identical clusters, under the keys ``small manager`` and ``full manager``.

    One runs `kcm_lite.mini`, and the other runs the full versions of the same controllers. Both
    have a garbage collector, and neither uses leader election.

    Args:
        options: The arguments of `kcm_lite.sim.Sandbox`, apart from ``controllers``. The rate
            limit and the numbers of workers apply to both managers.
    """
    # Imported here, so that the first part still opens after a broken edit has been exported.
    from kcm_lite.mini.manager import run
    from kcm_lite.mini.options import new_config

    shared = dict(options)
    settings = dict(shared.pop("settings", {}))
    workers = [f"concurrent-{name}-syncs" for name in FULL[:-1]]
    flags = [f"--{name}={settings.pop(name)}" for name in workers if name in settings]
    for name in ("qps", "burst"):
        if name in shared:
            limit = shared.pop(name)
            flags.append(f"--kube-api-{name}={limit if 0 < limit < MAX_RATE else MAX_RATE}")
    config = new_config("--leader-elect=false", *flags)
    small = Sandbox(settings=settings, **shared).start(run, config)
    return {"small manager": small, "full manager": full_controllers(**options)}


def is_active(pod: dict[str, Any]) -> bool:
    """Return whether a pod has neither finished nor been deleted."""
    finished = pod.get("status", {}).get("phase") in ("Succeeded", "Failed")
    return not finished and "deletionTimestamp" not in pod["metadata"]


def summary(obj: dict[str, Any]) -> str:
    """Describe a workload's status in a few words."""
    status = obj.get("status", {})
    if obj["kind"] == "Job":
        types = [each["type"] for each in status.get("conditions", [])]
        state = next((name for name in types if name in ("Complete", "Failed")), "unfinished")
        return f"{state}: {status.get('succeeded', 0)} succeeded, {status.get('failed', 0)} failed"
    text = f"{status.get('readyReplicas', 0)}/{obj['spec']['replicas']} ready"
    if obj["kind"] == "Deployment":
        revision = obj["metadata"].get("annotations", {}).get("deployment.kubernetes.io/revision")
        text += f", {status.get('updatedReplicas', 0)} updated, revision {revision or 0}"
    return text


def play(story: Story, sandbox: Sandbox) -> Outcome:
    """Run a story, and close the sandbox."""
    with closing(sandbox):
        wait(sandbox, 1)
        status = summary(encode(sandbox.object(story(sandbox))))
        peak = max(count for _, count in sandbox.history("pods", is_active))
        return Outcome(sandbox.created("pods"), int(peak), status)


def compare_stories(run: Callable[..., Awaitable[object]], new_config: Callable[[], Any]) -> None:
    """Run short stories under your manager and under the full controllers, and print the outcomes.

    Each story has 0.2 seconds of watch lag. An exception in your manager is reported as a
    disagreement, and the remaining stories still run.

    Args:
        run: The manager's main function, which takes a connection and a config.
        new_config: Returns the config.
    """
    print(f"{'story':<18}  pods  peak  agrees")  # narrow enough for a phone
    details = []
    for name, story in STORIES.items():
        expected = play(story, full_controllers(lag=LAG, detail=False))
        yours: Outcome | str
        try:
            config = new_config()
            yours = play(story, Sandbox(lag=LAG, detail=False).start(run, config))
            cells: tuple[object, ...] = yours[:2]
        except Exception as error:
            yours = textwrap.shorten(f"{type(error).__name__}: {error}", 300)
            cells = ("-", "-")
        verdict = "yes" if yours == expected else "NO"
        print(f"{name:<18}  {cells[0]:>4}  {cells[1]:>4}  {verdict}")
        if yours != expected:
            details.append((name, yours, expected))
    agreed = len(STORIES) - len(details)
    print(
        f"\n{agreed} of {len(STORIES)} stories have the same\noutcome as with the full controllers."
    )
    for name, yours, expected in details:
        print(f"\n{name}")
        for label, outcome in (("yours:", yours), ("full:", expected)):
            first, rest = f"  {label:<7}", " " * 9
            print(textwrap.fill(str(outcome), 80, initial_indent=first, subsequent_indent=rest))
