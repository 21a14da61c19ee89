"""Build the attach/detach controller, and decide which volumes each event affects."""

from collections.abc import Iterator
from functools import partial

from kcm_lite.api.core import Node, PersistentVolumeClaim, Pod
from kcm_lite.api.meta import OpenObject
from kcm_lite.api.objects import storage
from kcm_lite.api.objects.conditions import is_ready
from kcm_lite.client.cache import Tombstone, last_state
from kcm_lite.controllers.volume.attachdetach.state import (
    AttachDetach,
    driver_and_handle,
    is_managed,
    source_of,
)
from kcm_lite.controllers.volume.attachdetach.sync import sync_volume
from kcm_lite.controllers.volume.cache import MutationCache
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run

_POD_NODE_INDEX = "nodeOfPodWithVolumes"
_NEVER_ATTACHED = {f"kubernetes.io/{name}" for name in ("azure-file", "host-path", "nfs")}


def _enqueue(adc: AttachDetach, *unique_names: str) -> None:
    for name in unique_names:
        if name.startswith(storage.CSI_PREFIX):
            adc.loop.queue.add(name)


def _volumes_of(adc: AttachDetach, pod: Pod) -> Iterator[OpenObject]:
    """Yield the PersistentVolumes of a pod's claims."""
    for key in storage.claims_of(pod):
        claim = adc.claims.indexer.get(key)
        if claim is not None and (volume := adc.volumes.get(claim.spec.volume_name)) is not None:
            yield volume


def _if_consumer(pod: Pod | None) -> Pod | None:
    """Return a pod if it needs volumes on a node."""
    if pod is None or not (pod.spec.volumes and pod.spec.node_name):
        return None
    return pod if storage.needs_volumes(pod) else None


def _on_pod(adc: AttachDetach, old: Pod | None, new: Pod | None) -> None:
    """Enqueue a pod's volumes when it starts or stops needing them."""
    before, after = _if_consumer(old), _if_consumer(new)
    if before and after and before.metadata.uid == after.metadata.uid:
        return
    for pod in filter(None, (before, after)):
        _enqueue(adc, *map(storage.unique_name, _volumes_of(adc, pod)))
    if after:
        _report_in_tree(adc, after)


def _report_in_tree(adc: AttachDetach, pod: Pod) -> None:
    """Warn a pod that is waiting to start about the volumes that only upstream can attach."""
    node = adc.nodes.get(pod.spec.node_name)
    if node is None or not is_managed(node) or pod.status.phase != "Pending":
        return
    for source in (*pod.spec.volumes, *map(storage.spec_of, _volumes_of(adc, pod))):
        if (plugin := storage.in_tree_plugin(source)) and plugin not in _NEVER_ATTACHED:
            message = storage.unsupported(plugin)
            adc.loop.recorder.event(pod, "Warning", "FailedAttachVolume", message)


def _inputs(node: Node) -> tuple[object, ...]:
    """Return everything about a node that affects its volumes."""
    volumes = storage.volumes_attached(node), storage.volumes_in_use(node)
    return volumes, is_ready(node), node.spec.taints


def _on_node(adc: AttachDetach, old: Node | None, new: Node) -> None:
    """Enqueue a node's volumes, unless only its heartbeat or other irrelevant fields changed."""
    name = new.metadata.name
    # The node's pods may have been here first. Without PVCs, the index of pods is never built.
    if adc.claims.indexer and is_managed(new) and not (old and is_managed(old)):
        for pod in adc.pods.indexer.by_index(_POD_NODE_INDEX, name):
            _on_pod(adc, None, pod)
    if old is None or _inputs(old) != _inputs(new):
        _enqueue(adc, *storage.volumes_attached(new))
        _enqueue(adc, *(volume for volume, nodes in adc.placements.items() if name in nodes))


def _on_node_deleted(adc: AttachDetach, deleted: Node | Tombstone[Node]) -> None:
    """Remember what a deleted node had mounted, because the machine may still be running."""
    node = last_state(deleted)
    for volume in storage.volumes_in_use(node):
        if placement := adc.placements.get(volume, {}).get(node.metadata.name):
            placement.abandoned = True
    _on_node(adc, None, node)


def _by_node(pod: Pod) -> tuple[str, ...]:
    return (pod.spec.node_name,) if pod.spec.volumes else ()


def build(context: ControllerContext) -> Run:
    """Build the attach/detach controller."""
    loop = ControlLoop(context, "attachdetach-controller")

    def names_of(volume_name: str) -> str | None:
        volume = volumes.indexer.get(volume_name)
        return None if volume is None else storage.unique_name(volume) or None

    def of_driver(driver: OpenObject) -> Iterator[str]:
        found = map(storage.unique_name, volumes.indexer.list())
        return (name for name in found if driver_and_handle(name)[0] == driver.metadata.name)

    volumes = loop.watches(storage.PERSISTENT_VOLUME, lambda pv: storage.unique_name(pv) or None)
    claims = loop.watches(PersistentVolumeClaim, lambda claim: names_of(claim.spec.volume_name))
    attachments = loop.watches(storage.VOLUME_ATTACHMENT, lambda va: names_of(source_of(va)))
    drivers = loop.watches(storage.CSI_DRIVER, of_driver)
    pods, nodes = loop.informer(Pod), loop.informer(Node)
    pods.add_indexers({storage.POD_CLAIM_INDEX: storage.claims_of, _POD_NODE_INDEX: _by_node})
    adc = AttachDetach(
        loop,
        pods,
        claims,
        drivers,
        MutationCache(volumes),
        MutationCache(nodes),
        MutationCache(attachments),
        force_detach=not context.setting("disable-force-detach-on-timeout", False),
        verify=not context.setting("disable-attach-detach-reconcile-sync", False),
    )

    def on_attachment_deleted(deleted: OpenObject | Tombstone[OpenObject]) -> None:
        attachment = last_state(deleted)
        adc.deleted.discard(attachment.metadata.uid)
        if volumes.indexer.get(source_of(attachment)) is None:
            node = storage.spec_of(attachment).get("nodeName")
            _enqueue(adc, *(volume for volume, nodes in adc.placements.items() if node in nodes))

    def watch_pods_and_nodes() -> None:
        """Subscribe once the caches have synced, because these handlers read them."""
        pods.add_event_handler(
            lambda new, initial: None if initial else _on_pod(adc, None, new),
            partial(_on_pod, adc),
            lambda deleted: _on_pod(adc, last_state(deleted), None),
        )
        nodes.add_event_handler(
            lambda new, initial: _on_node(adc, None, new),
            partial(_on_node, adc),
            partial(_on_node_deleted, adc),
        )

    attachments.add_event_handler(None, None, on_attachment_deleted)
    # One worker, because all the volumes of a node share one list in its status.
    loop.add_workers(partial(sync_volume, adc))
    loop.on_start(watch_pods_and_nodes)
    return loop.run
