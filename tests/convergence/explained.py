"""What upstream, too, does not keep under these faults: one table, each entry with its reason."""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass

from tests.convergence.library import Sample


def anywhere(sample: Sample) -> bool:
    """Whether an explanation holds for a scenario: for every one."""
    return True


@dataclass(frozen=True)
class Explanation:
    """A deviation that is as it has to be.

    Attributes:
        name: In a few words.
        kinds: Under which faults.
        what: About what: a promise, ``end``, ``stay``.
        text: A regular expression that the failure's text matches.
        reason: Why; and where upstream does the same.
        applies: In which scenarios.
    """

    name: str
    kinds: tuple[str, ...]
    what: str
    text: str
    reason: str
    applies: Callable[[Sample], bool] = anywhere

    def covers(self, sample: Sample, kind: str, what: str, text: str) -> bool:
        """Whether this explains a failure."""
        return (
            kind in self.kinds
            and what == self.what
            and re.search(self.text, text) is not None
            and self.applies(sample)
        )


def has_success_policy(sample: Sample) -> bool:
    """Whether a Job can be over while pods of it run."""
    return has_field(sample, "successPolicy")


def has_unlike_pods(sample: Sample) -> bool:
    """Whether pods of one owner fare differently, so that it shows which of them stay."""
    return "overrides" in (sample.raw.get("kubelet") or {}) or any(
        obj["kind"] == "Pod" for obj in sample.raw["objects"]
    )


def has_failing_pods(sample: Sample) -> bool:
    """Whether a Job's pods fail, so that it waits between them."""
    return "exit" in (sample.raw.get("kubelet") or {}) and has_field(sample, "backoffLimit")


def has_deadline(sample: Sample) -> bool:
    """Whether a Job may take only so long."""
    return has_field(sample, "activeDeadlineSeconds")


def has_field(sample: Sample, name: str) -> bool:
    """Whether the spec of an object says so."""
    return any(name in obj.get("spec", {}) for obj in sample.raw["objects"])


def changes_twice(sample: Sample) -> bool:
    """Whether something is changed, and changed again."""
    return len(sample.raw.get("actions") or ()) > 1


def has_silent_node(sample: Sample) -> bool:
    """Whether a machine falls silent."""
    return any(action.get("stopHeartbeat") for action in sample.raw.get("actions") or ())


STALE = ("stale",)

EXPLAINED: tuple[Explanation, ...] = (
    Explanation(
        "pods deleted before Job success is recorded",
        ("crash", "stale"),
        "end",
        r"^Job/\S+: with status\.failed=\d+$",
        "When a Job meets its success policy, one sync deletes the remaining pods and removes "
        "their finalizers without counting them. If the manager crashes between the deletions and "
        "the status update, the next manager counts the terminating pods as failed. Upstream's "
        "trackJobStatusAndRemoveFinalizers also checks isPodFailed before it checks why the Job "
        "finished.",
        has_success_policy,
    ),
    Explanation(
        "Job backoff reset by a restart",
        ("crash", "stale"),
        "end",
        r"^(Job/\S+: status\.failed=\d+, not \d+$|(\d+ x )?Pod \S+ is (missing|unexpected): )",
        "The number of consecutive pod failures, which determines the backoff, is kept in memory. "
        "A restarted manager creates the next pod immediately, so the Job may run one pod more or "
        "fewer before it reaches its deadline or failure limit. Upstream's podBackoffStore also "
        "starts empty, and getNewFinishedPods skips pods that are already recorded.",
        has_failing_pods,
    ),
    Explanation(
        "HPA lastScaleTime not recorded",
        ("crash", "stale"),
        "end",
        r"^HorizontalPodAutoscaler/\S+: without status\.lastScaleTime$",
        "The HorizontalPodAutoscaler (HPA) controller scales its target before it updates the "
        "HPA's status. If the manager crashes between the two writes, the next manager finds the "
        "correct replica count and never records the scaling. Upstream's reconcileAutoscaler also "
        "sets lastScaleTime only when it rescales.",
    ),
    Explanation(
        "surge calculated from stale ReplicaSets",
        ("drop", "stale"),
        "surge",
        r"has \d+ replicas across its ReplicaSets, maximum \d+$",
        "The Deployment controller adds up the replica counts in its cache, and does not track its "
        "own writes. After a dropped watch, the Deployment cache may catch up before the "
        "ReplicaSet cache, so the controller can exceed maxSurge until the next sync. Upstream's "
        "NewRSNewReplicas does not use expectations either.",
    ),
    Explanation(
        "new pods missing from the cache",
        STALE,
        "size",
        r"has \d+ active pods, maximum \d+$",
        "The manager keeps its expectations and the resource versions of its writes in memory. If "
        "it receives a stale list after a restart, it creates duplicates of the pods that it "
        "cannot see, and deletes the surplus later. Upstream's expectations and ConsistencyStore "
        "also start empty; see kubernetes/kubernetes#59848.",
    ),
    Explanation(
        "deleted pods still in the cache",
        STALE,
        "enough",
        r"has \d+ active pods left, minimum \d+$",
        "The controller counts cached pods that have already been deleted, so it deletes a pod "
        "that is still needed and has to replace it later. Upstream's manageReplicas also counts "
        "the pods in its cache.",
    ),
    Explanation(
        "availability overestimated from the cache",
        STALE,
        "floor",
        r"keeps \d+ of \d+ available pods, minimum \d+$",
        "A rolling update relies on the cached replica counts and status of its ReplicaSets. A "
        "stale cache can show more available pods than actually exist. Upstream's "
        "reconcileOldReplicaSets also reads the cache without using expectations.",
    ),
    Explanation(
        "Job deadline expires while the cache is stale",
        STALE,
        "end",
        r"^Job/.* status\.conditions\.Failed=True DeadlineExceeded(;|$)",
        "While its cache is stale, the manager makes no progress on a resumed Job, but that time "
        "still counts towards the Job's deadline. Upstream's pastActiveDeadline also measures from "
        "the start time in the status.",
        has_deadline,
    ),
    Explanation(
        "status calculated from a stale object",
        STALE,
        "forward",
        r"has observed generation \d+, then \d+$",
        "After a conflict, the controller retries the status update on the latest object, but "
        "reuses the status that it calculated from the stale object. As a result, "
        "observedGeneration can decrease. Upstream's updateReplicaSetStatus also sets "
        "ObservedGeneration before it retries.",
    ),
    Explanation(
        "pods created for a stale StatefulSet spec",
        STALE,
        "numbered",
        r"creates \S+, although its highest ordinal is -?\d+$",
        "A restarted manager that reads an outdated StatefulSet creates the pods for the old spec, "
        "and deletes them when its cache catches up. For the upstream issue, see "
        "kubernetes/kubernetes#59848.",
    ),
    Explanation(
        "PVC adopted by a deleted StatefulSet",
        STALE,
        "adopted",
        r"PersistentVolumeClaim/\S+ was adopted by StatefulSet/",
        "The controller checks that a StatefulSet still exists before it adopts a pod, but not "
        "before it sets the owner of a PersistentVolumeClaim (PVC). The PVC is then garbage "
        "collected, as the retention policy requires. Upstream's UpdatePodClaimForRetentionPolicy "
        "also relies on the cache.",
    ),
    Explanation(
        "finished pod deleted as surplus",
        STALE,
        "freed",
        r"released pod \S+ \((Succeeded|Failed)\) before it was counted$",
        "The Job controller removes the finalizer from surplus pods and deletes them without "
        "counting them. A pod that is active in a stale cache may already have finished, in which "
        "case another pod repeats its work. Upstream's deleteJobPods also patches pods based on "
        "their cached state.",
    ),
    Explanation(
        "duplicate pods counted in Job status",
        STALE,
        "end",
        r"^Job/\S+: ((; )?(with |without )?status\.(succeeded|failed)=\d+(, not (\d+|true))?)+$",
        "Duplicate pods run and are each counted once, so a Job can report more successes than its "
        "completions or more failures than its limit. Upstream reports extra successes with a "
        "TooManySucceededPods warning.",
    ),
    Explanation(
        "different pods remain",
        STALE,
        "end",
        r"^(\d+ x )?Pod[ /]",
        "The final set of pods depends on which pods were duplicated and which surplus pods were "
        "deleted. The pod counts in each workload's status are still compared with the fault-free "
        "run.",
    ),
    Explanation(
        "different pod count on a failed node",
        STALE,
        "end",
        r"^\w+/.*: (with|without) status\.terminatingReplicas=\d+$",
        "Pods on an unreachable node remain in the terminating state. Their number depends on "
        "which pods were duplicated and which surplus pods were deleted.",
        has_silent_node,
    ),
    Explanation(
        "different pods chosen for scale-down",
        STALE,
        "end",
        r"^ReplicaSet/\S+: ((; |with |without )*status\.(ready|available)Replicas=[0-9, not]+)+$",
        "If the pods differ permanently, for example because one never becomes ready, a scale-down "
        "based on a stale cache can leave a different number of ready pods. Upstream also ranks "
        "pods for deletion by their cached state.",
        has_unlike_pods,
    ),
    Explanation(
        "intermediate change never observed",
        STALE,
        "end",
        r"^Job/\S+: without status\.conditions\.Suspended=False JobResumed$"
        r"|^\w+/.*: (with )?annotations\.deployment\S+/revision(-history)?=[0-9, not]+$"
        r"|^ReplicaSet/(?!.* spec\.replicas=).* is missing: ",
        "If a user changes an object twice while the cache is stale, the controller never acts on "
        "the intermediate state. A briefly suspended Job gets no Suspended condition, and a "
        "short-lived pod template gets no ReplicaSet or revision. An upstream sync also sees only "
        "the latest state.",
        changes_twice,
    ),
)
"""All of them; the first that covers a failure explains it."""
