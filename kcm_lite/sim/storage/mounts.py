"""Hold a pod back until its volumes are attached, and report the volumes that each node uses.

See: upstream ``pkg/kubelet/volumemanager``.
"""

from collections.abc import Callable, Iterator
from functools import partial
from typing import NamedTuple, cast

from kcm_lite.api.core import Node, Pod, PodSpec
from kcm_lite.api.meta import OpenObject, replace
from kcm_lite.api.objects.storage import (
    CONTROLLER_MANAGED_ATTACH,
    PERSISTENT_VOLUME,
    attachable_name,
    pod_claims,
    volumes_attached,
    with_annotations,
)
from kcm_lite.api.request import WatchEvent
from kcm_lite.api.scheduling.volumes import is_accessible
from kcm_lite.apiserver.server import APIServer
from kcm_lite.clock import Clock
from kcm_lite.reconcile.podutil import is_pod_terminal
from kcm_lite.sim.nodes.machines import Machines
from kcm_lite.sim.storage.state import ATTACH_DETACH, Storage, is_bound
from kcm_lite.sim.storage.waiting import Waiting

AGENT = "kubelet"


class Obstacle(NamedTuple):
    """Why a kubelet cannot mount a PVC.

    Attributes:
        claim: The PVC's key.
        message: The text of the FailedMount event. It is empty while waiting for an attachment.
        attachment: The name under which the volume must appear in the node's status, if any.
    """

    claim: str
    message: str = ""
    attachment: str = ""


def used_volumes(spec: PodSpec, *fields: str) -> set[str]:
    """Return the volumes that containers name in fields such as ``volumeMounts``."""
    containers = (*spec.init_containers, *spec.containers)
    return {use.get("name") for c in containers for f in fields for use in c.extra.get(f) or ()}


def mounted_claims(pod: Pod) -> Iterator[tuple[str, str, bool]]:
    """Yield the key, volume name and ephemerality of each PVC that a container uses."""
    for name, source in pod_claims(pod):
        if source["name"] in used_volumes(pod.spec, "volumeMounts", "volumeDevices"):
            yield f"{pod.metadata.namespace}/{name}", source["name"], "ephemeral" in source


class Mounts:
    """The volume managers of all kubelets. They watch pods and nodes once a volume exists.

    Args:
        retry: Called with the UID of a waiting pod when its volumes may be ready.
        reports: Whether to write the annotation and the status of nodes.

    Attributes:
        attached: The names of the volumes that are attached to each node.
    """

    def __init__(
        self,
        server: APIServer,
        clock: Clock,
        machines: Machines,
        storage: Storage,
        retry: Callable[[str], None],
        *,
        reports: bool = True,
    ) -> None:
        self._server, self._clock, self._machines = server, clock, machines
        self._storage, self._retry, self._reports = storage, retry, reports
        self.attached: dict[str, frozenset[str]] = {}
        self._waiting = Waiting()
        self._pods: dict[str, list[str]] = {}  # by UID: the PVCs
        self._users: dict[str, dict[str, str]] = {}  # by PVC: the node of each pod
        self._in_use: dict[str, dict[tuple[str, str], str]] = {}  # by node, and by pod and PVC
        self._unreported: dict[str, None] = {}
        storage.on_change.append(self._on_claim)
        self._cancel = server.subscribe(PERSISTENT_VOLUME, self._begin)

    def obstacle(self, pod: Pod) -> Obstacle | None:
        """Return the first reason why the PVCs of a scheduled pod cannot be mounted."""
        storage, node = self._storage, pod.spec.node_name
        for key, name, ephemeral in mounted_claims(pod):
            if storage.assumption(key, ephemeral=ephemeral):
                continue
            if (volume := self.volume_of(key)) is None:
                return Obstacle(key, self._unprocessed(key, name))
            machine = self._machines.by_name.get(node)
            if machine is not None and not is_accessible(volume, machine.labels):
                check = f'MountVolume.NodeAffinity check failed for volume "{volume.metadata.name}"'
                return Obstacle(key, f"{check} : no matching NodeSelectorTerms")
            attachment = attachable_name(volume, storage.drivers)
            waits = attachment and ATTACH_DETACH in storage.controllers
            if waits and attachment not in self.attached.get(node, ()):
                return Obstacle(key, attachment=attachment)
        return None

    def volume_of(self, key: str) -> OpenObject | None:
        """Return the volume of a PVC that is bound."""
        claim = self._storage.claims.get(key)
        if claim is None or not is_bound(claim):
            return None
        return self._storage.volumes.get(claim.spec.volume_name)

    def users_of(self, key: str) -> dict[str, str]:
        """Return the node of each unfinished pod that mounts a PVC, by UID."""
        return self._users.get(key, {})

    def _unprocessed(self, key: str, volume: str) -> str:
        why = "PVC is not bound"
        if key not in self._storage.claims:
            name = key.partition("/")[2]
            why = f'failed to fetch PVC from API server: persistentvolumeclaims "{name}" not found'
        return (
            f"Unable to attach or mount volumes: unmounted volumes=[{volume}], unattached "
            f"volumes=[], failed to process volumes=[{volume}]: error processing PVC {key}: {why}"
        )

    def wait(self, pod: Pod, obstacle: Obstacle) -> None:
        """Retry a pod when an obstacle may be gone."""
        uid = pod.metadata.uid
        keys = obstacle.claim, (pod.spec.node_name, obstacle.attachment)
        self._waiting.add(uid, keys, partial(self._retry, uid))

    def forget(self, uid: str) -> None:
        """Stop waiting for a pod's volumes."""
        self._waiting.discard(uid)

    # ---- node status

    def _begin(self, _: WatchEvent) -> None:
        self._cancel()
        self._server.subscribe(Node, self._on_node)
        self._server.subscribe(Pod, self._on_pod)

    def _on_node(self, event: WatchEvent) -> None:
        node = cast(Node, event.object)
        name = node.metadata.name
        before = self.attached.pop(name, frozenset())
        if event.type == "DELETED":
            return
        now = self.attached[name] = frozenset(volumes_attached(node))
        for attachment in sorted(now - before):
            self._waiting.notify((name, attachment))
        if event.type == "ADDED" or CONTROLLER_MANAGED_ATTACH not in node.metadata.annotations:
            self.report(name)

    def _on_pod(self, event: WatchEvent) -> None:
        pod = cast(Pod, event.object)
        uid, node = pod.metadata.uid, pod.spec.node_name
        if not node or not pod.spec.volumes:
            return
        if event.type == "DELETED" or is_pod_terminal(pod):
            for key in self._pods.pop(uid, ()):
                del self._users[key][uid]
                if not self._users[key]:
                    del self._users[key]
                if self._in_use.get(node, {}).pop((uid, key), None):
                    self.report(node)
        elif uid not in self._pods:
            self._pods[uid] = [*dict.fromkeys(key for key, _, _ in mounted_claims(pod))]
            for key in self._pods[uid]:
                self._users.setdefault(key, {})[uid] = node
                self._use(uid, node, key)

    def _on_claim(self, key: str) -> None:
        for uid, node in self.users_of(key).items():
            self._use(uid, node, key)
        self._waiting.notify(key)

    def _use(self, uid: str, node: str, key: str) -> None:
        volume, in_use = self.volume_of(key), self._in_use.setdefault(node, {})
        name = "" if volume is None else attachable_name(volume, self._storage.drivers)
        if name and (uid, key) not in in_use:
            in_use[uid, key] = name
            self.report(node)

    def report(self, node: str) -> None:
        """Update a node's ``volumesInUse`` soon, together with any other changes."""
        if self._reports and node in self.attached:
            if not self._unreported:
                self._clock.call_soon(self._report_all)
            self._unreported[node] = None

    def _report_all(self) -> None:
        names, self._unreported = self._unreported, {}
        nodes = self._server.store.tables[Node].objects
        for name in names:
            if not isinstance(node := nodes.get(name), Node):
                continue
            # A real kubelet sets this when it registers, so a node that has failed since has it.
            if CONTROLLER_MANAGED_ATTACH not in node.metadata.annotations:
                annotated = with_annotations(node, {CONTROLLER_MANAGED_ATTACH: "true"})
                node = self._server.update(annotated, agent=AGENT)
            extra = dict(node.status.extra)
            before = list(extra.pop("volumesInUse", None) or ())
            in_use = sorted({*self._in_use.get(name, {}).values()})
            if in_use != before and not self._machines.by_name[name].frozen:
                extra |= {"volumesInUse": in_use} if in_use else {}
                status = replace(node.status, extra=extra)
                self._server.update(replace(node, status=status), subresource="status", agent=AGENT)
