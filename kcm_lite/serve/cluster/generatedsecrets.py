"""Start pods without a Secret that a finished pod would have created, had it run its containers.

Charts such as ingress-nginx generate their webhook's certificate in a hook Job, and mount it in a
Deployment. Without this exception, they could never become ready.
"""

import re
from collections.abc import Callable

from kcm_lite.api.core import Namespace, Pod
from kcm_lite.api.request import WatchEvent
from kcm_lite.apiserver.auth.rbac import Attributes, authorize
from kcm_lite.apiserver.auth.users import User, account_groups, account_username
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.kubelet.config import Reference

_MAX_NAMES = 10_000


def excuse_generated_secrets(cluster: Cluster, report: Callable[[str], None]) -> None:
    """Excuse and report a missing Secret that a succeeded pod named and was allowed to create."""
    config, store = cluster.kubelets.config, cluster.server.store
    creators: dict[tuple[str, str], str] = {}  # the ServiceAccount, by namespace and name

    def on_pod(event: WatchEvent) -> None:
        pod = event.object
        assert isinstance(pod, Pod)
        if event.type == "DELETED" or pod.status.phase != "Succeeded":
            return
        namespace, account = pod.metadata.namespace, pod.spec.service_account_name or "default"
        user = User(account_username(namespace, account), account_groups(namespace))
        # Helm deletes a hook's Role as soon as the hook has succeeded, so this cannot wait.
        if authorize(store, user, Attributes("create", "", "secrets", "", namespace)).allowed:
            creators.update({(namespace, word): account for word in _words(pod)})
            for oldest in list(creators)[:-_MAX_NAMES]:
                del creators[oldest]
            config._on_change(namespace)

    def on_namespace(event: WatchEvent) -> None:
        if event.type == "DELETED":
            for key in [key for key in creators if key[0] == event.object.metadata.name]:
                del creators[key]

    def excuse(namespace: str, ref: Reference) -> bool:
        if ref.kind != "Secret" or not (account := creators.get((namespace, ref.name))):
            return False
        report(
            f'kcm-lite started a pod without the Secret "{namespace}/{ref.name}", because a'
            f' finished pod of the ServiceAccount "{account}" might have created it'
        )
        return True

    config.excuse = excuse
    cluster.server.subscribe(Pod, on_pod)
    cluster.server.subscribe(Namespace, on_namespace)


def _words(pod: Pod) -> list[str]:
    """Return the possible object names in a pod's commands, arguments and environment values."""
    strings: list[str] = []
    for container in (*pod.spec.init_containers, *pod.spec.containers):
        fields = container.extra
        strings += (*(fields.get("command") or ()), *(fields.get("args") or ()))
        strings += (variable.get("value") or "" for variable in fields.get("env") or ())
    return re.findall(r"[a-z0-9][a-z0-9.-]*", " ".join(strings))
