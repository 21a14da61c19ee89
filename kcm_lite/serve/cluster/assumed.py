"""Log that a pod has succeeded only by assumption, which its status cannot show."""

from kcm_lite.api.batch import Job
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import controller_of
from kcm_lite.api.request import WatchEvent
from kcm_lite.apiserver.registry import key_of
from kcm_lite.serve.cluster.notices import Notices
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.waiting.durations import assumed_container


def log_assumed_successes(cluster: Cluster) -> None:
    """Log one line for each such CronJob, Job or standalone pod."""
    notices = Notices("assumed")

    def on_pod(event: WatchEvent) -> None:
        pod = event.object
        if not isinstance(pod, Pod) or pod.status.phase != "Succeeded":
            return
        if pod.metadata.deletion_timestamp is None and (name := assumed_container(cluster, pod)):
            notices.add(
                f"{_workload_of(cluster, pod)} in {pod.metadata.namespace}: the unknown command of "
                f"container {name} was not run, and is assumed to succeed; to make it fail, set "
                "exit in a scenario's kubelet section"
            )

    if cluster.kubelets.enabled:
        cluster.server.subscribe(Pod, on_pod)


def _workload_of(cluster: Cluster, pod: Pod) -> str:
    if (owner := controller_of(pod)) is None:
        return f"Pod/{pod.metadata.name}"
    jobs = cluster.server.store.tables[Job].objects
    if job := jobs.get(key_of(pod.metadata.namespace, owner.name)):
        owner = controller_of(job) or owner
    return f"{owner.kind}/{owner.name}"
