"""Reconcile the attachments of one volume."""

from contextlib import suppress

from kcm_lite.api.core import Node, Pod
from kcm_lite.api.errors import AlreadyExists, NotFound, StatusError
from kcm_lite.api.meta import ObjectMeta, OpenObject
from kcm_lite.api.objects import storage
from kcm_lite.api.objects.conditions import is_ready
from kcm_lite.api.scheduling.taints import OUT_OF_SERVICE_TAINT
from kcm_lite.controllers.volume.attachdetach.state import (
    AttachDetach,
    Placement,
    attachment_name,
    by_source,
    by_unique_name,
    consumers,
    driver_and_handle,
    is_managed,
    source_of,
)

_MAX_WAIT_FOR_UNMOUNT = 6 * 60.0
_ATTACH_TIMEOUT = 2 * 60.0


async def sync_volume(adc: AttachDetach, name: str) -> None:
    """Detach the volume with this unique name where no pod needs it, and attach it elsewhere."""
    placements = _placements(adc, name)
    _replace_placements(adc, name, placements)
    errors = []
    for placement in sorted(placements, key=lambda placement: bool(placement.pods)):
        try:
            if placement.pods:
                await _attach(adc, placement, placements)
            else:
                await _detach(adc, placement)
        except (StatusError, OSError) as error:  # one node must not hold up the others
            errors.append(error)
    if errors:
        raise errors[0]


def _placements(adc: AttachDetach, name: str) -> list[Placement]:
    """Return every node on which a volume is attached, being attached, or needed."""
    found: dict[str, Placement] = {}

    def on(node: str) -> Placement:
        if node not in found:
            attachment = adc.attachments.get(attachment_name(name, node))
            found[node] = Placement(name, node, attachment, adc.loop.clock.time())
        return found[node]

    for node_name in adc.placements.get(name, ()):  # in case the PersistentVolume is gone
        on(node_name)
    for attached_to in adc.nodes.select(storage.volumes_attached, name):
        on(attached_to.metadata.name)
    for volume in adc.volumes.select(by_unique_name, name):
        for attachment in adc.attachments.select(by_source, volume.metadata.name):
            on(storage.spec_of(attachment).get("nodeName") or "")
        for pod in consumers(adc, volume):
            placement, node = on(pod.spec.node_name), adc.nodes.get(pod.spec.node_name)
            if placement.attachment is not None or (node is not None and is_managed(node)):
                placement.volume_name = volume.metadata.name
                placement.multi_attach = storage.allows_multi_attach(volume)
                placement.pods.append(pod)
    return [p for p in found.values() if p.pods or p.attachment or _is_listed(adc, p)]


def _replace_placements(adc: AttachDetach, name: str, placements: list[Placement]) -> None:
    """Cancel a volume's timers, and continue to wait on each node where the goal is the same."""
    earlier = adc.placements.pop(name, {})
    for old in earlier.values():
        if old.timer is not None:
            old.timer.cancel()
    for new in placements:
        adc.placements.setdefault(name, {})[new.node] = new
        if new.node in earlier:
            old = earlier[new.node]
            new.abandoned = old.abandoned
            if bool(old.pods) == bool(new.pods):
                new.since, new.reported = old.since, old.reported


def _timed_out(adc: AttachDetach, placement: Placement, seconds: float) -> bool:
    """Return whether the wait has lasted this long. If not, requeue the volume for that time."""
    left = round(placement.since + seconds - adc.loop.clock.time(), 6)
    if left > 0:
        placement.timer = adc.loop.clock.call_later(left, adc.loop.queue.add, placement.name)
    return left <= 0


# --- attaching ------------------------------------------------------------------------------------


async def _attach(adc: AttachDetach, placement: Placement, placements: list[Placement]) -> None:
    """Take the next step towards a volume that is attached and listed in the node's status."""
    attachment = placement.attachment
    if not adc.verify and _is_listed(adc, placement):
        return
    if attachment is not None and _is_attached(adc, attachment):
        if not _is_listed(adc, placement) and await _set_listed(adc, placement, True):
            message = f'AttachVolume.Attach succeeded for volume "{placement.volume_name}" '
            for pod in placement.pods:
                adc.loop.recorder.event(pod, "Normal", "SuccessfulAttachVolume", message)
        return
    others = [other for other in placements if other is not placement and _holds_volume(other)]
    if attachment is not None:
        _report_attacher(adc, placement, attachment)
    elif others and not placement.multi_attach:
        _report_multi_attach(adc, placement, others)
    else:
        await _create_attachment(adc, placement)
    if _is_listed(adc, placement):  # the attachment was deleted, or the attacher lost the volume
        await _set_listed(adc, placement, False)


def _is_deleted(adc: AttachDetach, attachment: OpenObject) -> bool:
    meta = attachment.metadata
    return meta.deletion_timestamp is not None or meta.uid in adc.deleted


def _is_attached(adc: AttachDetach, attachment: OpenObject) -> bool:
    return bool((attachment.status or {}).get("attached")) and not _is_deleted(adc, attachment)


def _holds_volume(placement: Placement) -> bool:
    """Whether a volume is on a node, or may be, because the attacher has not reported a failure."""
    if placement.attachment is None:
        return False
    status = placement.attachment.status or {}
    return bool(status.get("attached")) or not status.get("attachError")


async def _create_attachment(adc: AttachDetach, placement: Placement) -> None:
    spec = {
        "attacher": driver_and_handle(placement.name)[0],
        "nodeName": placement.node,
        "source": {"persistentVolumeName": placement.volume_name},
    }
    name, client = attachment_name(placement.name, placement.node), adc.loop.client
    attachment = storage.VOLUME_ATTACHMENT(metadata=ObjectMeta(name=name), extra={"spec": spec})
    adc.loop.decide(placement.name, "attach", f"a pod on {placement.node} needs the volume")
    try:
        attachment = await client.create(attachment)
    except AlreadyExists:
        attachment = await client.get(storage.VOLUME_ATTACHMENT, "", name)
    placement.attachment = adc.attachments.record(attachment)
    placement.since = adc.loop.clock.time()


def _report_attacher(adc: AttachDetach, placement: Placement, attachment: OpenObject) -> None:
    """Tell the pods if the external attacher has failed or does not respond."""
    if _is_deleted(adc, attachment):
        return
    problem = ((attachment.status or {}).get("attachError") or {}).get("message")
    if not problem and _timed_out(adc, placement, _ATTACH_TIMEOUT):
        driver, handle = driver_and_handle(placement.name)
        problem = (
            f"timed out waiting for external-attacher of {driver} CSI driver "
            f"to attach volume {handle}"
        )
    if problem:
        message = f'AttachVolume.Attach failed for volume "{placement.volume_name}" : {problem}'
        for pod in placement.pods:
            _warn_once(adc, placement, pod, problem, message)


def _report_multi_attach(adc: AttachDetach, placement: Placement, others: list[Placement]) -> None:
    """Tell the pods that another node has the volume, unless it is being attached or detached."""
    adc.loop.decide(placement.name, "wait", f"the volume is attached to {others[0].node}")
    if not any(other.attachment and _is_attached(adc, other.attachment) for other in others):
        return
    users = [user.metadata for other in others for user in other.pods]
    for pod in placement.pods:
        local = [user.name for user in users if user.namespace == pod.metadata.namespace]
        parts = [f"pod(s) {', '.join(local)}"] if local else []
        if len(users) > len(local):  # the names of pods in other namespaces are not disclosed
            parts.append(f"{len(users) - len(local)} pod(s) in different namespaces")
        problem = "exclusively attached to one node and can't be attached to another"
        if users:
            problem = f"used by {' and '.join(parts)}"
        subject = f'Multi-Attach error for volume "{placement.volume_name}"'
        _warn_once(adc, placement, pod, subject, f"{subject} Volume is already {problem}")


def _warn_once(
    adc: AttachDetach, placement: Placement, pod: Pod, subject: str, message: str
) -> None:
    if (pod.metadata.uid, subject) not in placement.reported:
        placement.reported.add((pod.metadata.uid, subject))
        adc.loop.recorder.event(pod, "Warning", "FailedAttachVolume", message)


# --- detaching ------------------------------------------------------------------------------------


async def _detach(adc: AttachDetach, placement: Placement) -> None:
    """Delete a volume's VolumeAttachment, once the node has unmounted it or is given up on."""
    name, attachment = placement.name, placement.attachment
    if attachment is None or _is_deleted(adc, attachment):
        if _is_listed(adc, placement):
            await _set_listed(adc, placement, False)
        return
    if _is_in_tree(adc, attachment):
        return
    node = adc.nodes.get(placement.node)
    mounted = name in storage.volumes_in_use(node) if node else placement.abandoned
    reason = _reason_to_force(adc, placement, node) if mounted else ""
    if mounted and not reason:
        adc.loop.decide(name, "wait", f"{placement.node} has not unmounted the volume")
        return
    # The kubelet marks a volume as in use and then checks that it is attached. Doing the same in
    # the opposite order, without the cache, ensures that one side notices the other.
    node = await _set_listed(adc, placement, False)
    if not reason and node is not None and name in storage.volumes_in_use(node):
        await _set_listed(adc, placement, _is_attached(adc, attachment))
        return
    adc.loop.decide(name, "detach", reason or f"no pod on {placement.node} needs the volume")
    with suppress(NotFound):
        await adc.loop.client.delete(storage.VOLUME_ATTACHMENT, "", attachment.metadata.name)
    if adc.attachments.get(attachment.metadata.name) is not None:
        adc.deleted.add(attachment.metadata.uid)


def _is_in_tree(adc: AttachDetach, attachment: OpenObject) -> bool:
    """Whether upstream made an attachment for an in-tree volume, whose users are not tracked."""
    volume = adc.volumes.get(source_of(attachment))
    return not source_of(attachment) or (volume is not None and not storage.unique_name(volume))


def _reason_to_force(adc: AttachDetach, placement: Placement, node: Node | None) -> str:
    """Return why a volume that may still be mounted is detached anyway, or an empty string."""
    if node is not None and any(taint.key == OUT_OF_SERVICE_TAINT for taint in node.spec.taints):
        return f"{placement.node} is out of service"
    unhealthy = node is None or not is_ready(node)
    if unhealthy and adc.force_detach and _timed_out(adc, placement, _MAX_WAIT_FOR_UNMOUNT):
        return f"{placement.node} is not ready, and has not unmounted the volume for 6 minutes"
    return ""


# --- the node's status ----------------------------------------------------------------------------


def _is_listed(adc: AttachDetach, placement: Placement) -> bool:
    node = adc.nodes.get(placement.node)
    return node is not None and placement.name in storage.volumes_attached(node)


async def _set_listed(adc: AttachDetach, placement: Placement, listed: bool) -> Node | None:
    """Add a volume to a node's ``volumesAttached`` or remove it, and return the live node."""
    if (node := adc.nodes.get(placement.node)) is None:
        return None
    attached = node.status.extra.get("volumesAttached") or ()
    entries = [entry for entry in attached if entry.get("name") != placement.name]
    if listed:
        entries.append({"name": placement.name, "devicePath": ""})
    patch = {"status": {"volumesAttached": entries or None}}
    try:
        node = await adc.loop.client.patch(Node, "", placement.node, patch, subresource="status")
    except NotFound:
        return None
    return adc.nodes.record(node)
