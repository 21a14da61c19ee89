"""Track which of a Job's pods still matter, so that a sync can skip the others.

A pod is *settled* if it has finished, has lost its finalizer and still belongs to the Job. It is
then only a number in the status. A Job with 20,000 completions that runs ten pods at a time
collects thousands of settled pods, but each sync needs only about twenty others.
"""

from kcm_lite.api.batch import Job
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import object_key
from kcm_lite.api.selectors import Selector
from kcm_lite.controllers.job.pods import fail_job_message, has_tracking_finalizer
from kcm_lite.controllers.job.types import JobController
from kcm_lite.reconcile.podutil import filter_pods_by_owner, is_pod_terminal
from kcm_lite.reconcile.refmanager import Claim, classify
from kcm_lite.reconcile.trackers import Projection, adoptable_pods, owned_pods, should_track


class PodTracker:
    """The unsettled pods of one Job, whose selector and pod failure policy are immutable."""

    def __init__(self, jc: JobController, job: Job, selector: Selector) -> None:
        self.job, self._selector = job, selector
        self._pods = Projection(owned_pods(jc.pods.indexer, job), self._unless_settled)
        self._orphans = adoptable_pods(jc.pods.indexer, job, selector)

    def _unless_settled(self, pod: Pod, rank: int) -> tuple[int, Pod] | None:
        is_settled = (
            is_pod_terminal(pod)
            and not has_tracking_finalizer(pod)
            and classify(self.job, self._selector, pod) is Claim.MINE
            and not fail_job_message(self.job, [pod])  # such a pod fails the Job in every sync
        )
        return None if is_settled else (rank, pod)

    def could_adopt(self) -> bool:
        """Whether an orphan matches the Job's selector."""
        self._orphans.update()
        return bool(self._orphans.values)

    def unsettled(self) -> list[Pod]:
        """Return the pods that are not settled, in the order of the cache."""
        self._pods.update()
        return [pod for _, pod in sorted(self._pods.values.values())]


def pods_to_examine(jc: JobController, job: Job, selector: Selector) -> list[Pod]:
    """Return the Job's pods and the orphans, except for those that cannot affect the sync."""
    finished = job.status.succeeded + job.status.failed
    # Without finalizers, the controller counts the finished pods again in every sync.
    if jc.gates.tracking_with_finalizers and should_track("job", finished):
        tracker: PodTracker | None = jc._trackers.get(object_key(job))
        if tracker is None or tracker.job.metadata.uid != job.metadata.uid:
            tracker = jc._trackers[object_key(job)] = PodTracker(jc, job, selector)
        if not tracker.could_adopt():
            return tracker.unsettled()
    return filter_pods_by_owner(jc.pods.indexer, job, orphans=True)
