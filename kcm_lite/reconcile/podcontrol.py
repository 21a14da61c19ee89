"""Create, delete and patch pods on behalf of a controller, and record events.

See: chapter *ReplicaSet in depth*; upstream ``RealPodControl`` in ``controller_utils.go``.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Protocol

from kcm_lite.api.core import Pod, PodTemplateSpec
from kcm_lite.api.errors import NotFound, StatusError
from kcm_lite.api.meta import Object, ObjectMeta, OwnerReference, controller_of
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder


def new_controller_ref(owner: Object) -> OwnerReference:
    """Return the reference that makes ``owner`` an object's controller."""
    return OwnerReference(
        api_version=owner.API_VERSION,
        kind=owner.KIND,
        name=owner.metadata.name,
        uid=owner.metadata.uid,
        controller=True,
        block_owner_deletion=True,
    )


@by_identity
def _owners(ref: OwnerReference) -> tuple[OwnerReference, ...]:
    return (ref,)  # shared by a batch of pods, so it is validated and compared only once


def get_pod_from_template(
    namespace: str,
    template: PodTemplateSpec,
    owner: Object,
    ref: OwnerReference,
    generate_name: str = "",
) -> Pod:
    """Build a pod with the template's labels, annotations, finalizers and spec, and an owner.

    The API server generates the name from the prefix ``generate_name``, which defaults to the
    owner's name and a hyphen. The spec is shared with the template, not copied.
    """
    template_meta = template.metadata
    meta = ObjectMeta(
        generate_name=generate_name or f"{owner.metadata.name}-",
        namespace=namespace,
        labels=template_meta.labels,
        annotations=template_meta.annotations,
        finalizers=template_meta.finalizers,
        owner_references=_owners(ref),
    )
    return Pod(metadata=meta, spec=template.spec)


def validate_controller_ref(ref: OwnerReference) -> None:
    """Check that ``ref`` is a valid controller reference.

    Raises:
        ValueError: A required field is not set.
    """
    if not ref.api_version:
        raise ValueError("controllerRef has empty APIVersion")
    if not ref.kind:
        raise ValueError("controllerRef has empty Kind")
    if not ref.controller:
        raise ValueError("controllerRef.Controller is not set to true")
    if not ref.block_owner_deletion:
        raise ValueError("controllerRef.BlockOwnerDeletion is not set")


class PodControl(Protocol):
    """The interface through which a controller modifies pods. Tests can substitute a fake."""

    async def create_pods(
        self,
        namespace: str,
        template: PodTemplateSpec,
        owner: Object,
        ref: OwnerReference,
        generate_name: str = "",
    ) -> None:
        """Create one pod from ``template``, owned by ``owner`` through ``ref``."""

    async def delete_pod(self, namespace: str, name: str, owner: Object) -> None:
        """Delete a pod on behalf of ``owner``."""

    async def patch_pod(self, namespace: str, name: str, patch: dict[str, Any]) -> None:
        """Apply a strategic merge patch to a pod."""


@dataclass(frozen=True, slots=True)
class RealPodControl:
    """Modifies pods through the API, and records creations and deletions as events on the owner.

    Attributes:
        client: The API client, which determines the identity and rate limit of the requests.
        recorder: The event recorder.
        on_write: Called after each create or patch with the stored pod and its controller.
    """

    client: Client
    recorder: EventRecorder
    on_write: Callable[[Pod, OwnerReference | None], None] | None = None

    async def create_pods(
        self,
        namespace: str,
        template: PodTemplateSpec,
        owner: Object,
        ref: OwnerReference,
        generate_name: str = "",
    ) -> None:
        """Create one pod. Raise ``ValueError`` if the reference or the template is invalid."""
        validate_controller_ref(ref)
        pod = get_pod_from_template(namespace, template, owner, ref, generate_name)
        if not pod.metadata.labels:
            raise ValueError("unable to create pods, no labels")
        await _create(self, pod, owner, ref)

    async def delete_pod(self, namespace: str, name: str, owner: Object) -> None:
        """Delete one pod. Errors other than ``NotFound`` are wrapped in upstream's message."""
        await _delete(self, namespace, name, owner)

    async def patch_pod(self, namespace: str, name: str, patch: dict[str, Any]) -> None:
        """Apply a strategic merge patch to a pod."""
        pod = await self.client.patch(Pod, namespace, name, patch, patch_type="strategic")
        if self.on_write is not None:
            self.on_write(pod, controller_of(pod))


NAMESPACE_TERMINATING = "NamespaceTerminating"
"""The status cause of a create request that was rejected because its namespace is terminating."""


def is_namespace_terminating(error: Exception) -> bool:
    """Return whether a create request was rejected because its namespace is being deleted."""
    causes = error.causes if isinstance(error, StatusError) else ()
    return any(cause.reason == NAMESPACE_TERMINATING for cause in causes)


async def _create(control: RealPodControl, pod: Pod, owner: Object, ref: OwnerReference) -> None:
    """Create a pod and record the result in an event, unless the namespace is terminating."""
    try:
        created = await control.client.create(pod)
    except (StatusError, OSError) as error:
        if not is_namespace_terminating(error):
            control.recorder.event(owner, "Warning", "FailedCreate", f"Error creating: {error}")
        raise
    if control.on_write is not None:
        control.on_write(created, ref)
    name = created.metadata.name
    control.recorder.event(owner, "Normal", "SuccessfulCreate", f"Created pod: {name}")


async def _delete(control: RealPodControl, namespace: str, name: str, owner: Object) -> None:
    """Delete a pod and record the result in an event, unless the pod no longer exists."""
    try:
        await control.client.delete(Pod, namespace, name)
    except NotFound:
        raise
    except (StatusError, OSError) as error:
        control.recorder.event(owner, "Warning", "FailedDelete", f"Error deleting: {error}")
        raise RuntimeError(f"unable to delete pods: {error}") from error
    control.recorder.event(owner, "Normal", "SuccessfulDelete", f"Deleted pod: {name}")
