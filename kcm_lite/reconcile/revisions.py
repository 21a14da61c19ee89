"""ControllerRevisions: immutable pod template snapshots that distinguish old pods from new.

StatefulSets and DaemonSets use them. StatefulSet revisions get the same names as on a real cluster,
because the hash is computed from the same JSON.

Before v1.34, a stored template's metadata is ``{"creationTimestamp": null, "labels": ...}``, and
later it is ``{"labels": ...}``. Upstream compares bytes, so we write the form of the emulated
version. We accept both, so that a revision in the other form replaces no pod.

See: upstream ``pkg/controller/history``.
"""

import json
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from kcm_lite.api.apps import ControllerRevision, DaemonSet, StatefulSet
from kcm_lite.api.codec.serial import convert, to_wire
from kcm_lite.api.core import PodTemplateSpec
from kcm_lite.api.errors import AlreadyExists
from kcm_lite.api.golang import to_json
from kcm_lite.api.meta import ObjectMeta, OwnerReference, controller_of, replace
from kcm_lite.api.names import safe_encode_string
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.client.cache import Indexer
from kcm_lite.client.clientset import Client
from kcm_lite.reconcile.podcontrol import new_controller_ref
from kcm_lite.reconcile.podutil import pod_controller_index_key

type Revisions = Sequence[ControllerRevision]

REVISION_LABEL = "controller-revision-hash"
"""The label that identifies a pod's revision."""

REVISION_OWNER_INDEX = "revisionController"
MAX_PREFIX = 223  # maximum length of the owner's name within a revision name


def index_by_owner(revision: ControllerRevision) -> tuple[str, ...]:
    """Index a revision by its controlling owner, or by namespace if it is an orphan."""
    return (pod_controller_index_key(revision.metadata.namespace, controller_of(revision)),)


def of_owner(
    indexer: Indexer[ControllerRevision], owner: StatefulSet | DaemonSet
) -> list[ControllerRevision]:
    """Return the revisions that an owner controls, plus the orphans in its namespace."""
    meta = owner.metadata
    mine = OwnerReference(kind=owner.KIND, name=meta.name, uid=meta.uid)
    found: list[ControllerRevision] = []
    for ref in (mine, None):
        key = pod_controller_index_key(meta.namespace, ref)
        found += indexer.by_index(REVISION_OWNER_INDEX, key)
    return found


def in_order(revisions: Iterable[ControllerRevision]) -> list[ControllerRevision]:
    """Sort revisions by revision number, then by creation time and name."""

    def age(revision: ControllerRevision) -> tuple[int, float, str]:
        created = revision.metadata.creation_timestamp
        return revision.revision, created.timestamp() if created else 0.0, revision.metadata.name

    return sorted(revisions, key=age)


@by_identity
def template_data(template: PodTemplateSpec) -> Mapping[str, Any]:
    """Return the data that a revision stores: a patch that restores the pod template."""
    wire = to_wire(template)
    for group in ("containers", "initContainers"):
        for container in wire["spec"].get(group, ()):
            container.setdefault("resources", {})
    return {"spec": {"template": {**wire, "$patch": "replace"}}}


@by_identity
def template_of(data: Mapping[str, Any]) -> PodTemplateSpec:
    """Return the pod template stored in a revision's data."""
    return convert(data["spec"]["template"], PodTemplateSpec)


@by_identity
def revision_hash(data: Mapping[str, Any], collisions: int) -> str:
    """Return a short hash of a revision's data and the collision count."""
    ordered = json.loads(json.dumps(data, sort_keys=True))
    number = 0x811C9DC5  # FNV-1, 32 bits
    for byte in f"{to_json(ordered)}{collisions}".encode():
        number = (number * 0x01000193 & 0xFFFFFFFF) ^ byte
    return safe_encode_string(str(number))


def new_revision(
    owner: StatefulSet | DaemonSet, number: int, digest: str, label: str
) -> ControllerRevision:
    """Build a ControllerRevision from an owner's pod template.

    Args:
        number: The revision number.
        digest: The hash to append to the name.
        label: The key of the label that stores the hash.
    """
    labels = {**owner.spec.template.metadata.labels, label: digest}
    meta = ObjectMeta(
        name=f"{owner.metadata.name[:MAX_PREFIX]}-{digest}",
        namespace=owner.metadata.namespace,
        labels=labels,
        annotations=owner.metadata.annotations,
        owner_references=(new_controller_ref(owner),),
    )
    return ControllerRevision(
        metadata=meta, data=template_data(owner.spec.template), revision=number
    )


async def create_or_find(client: Client, revision: ControllerRevision) -> ControllerRevision | None:
    """Create a revision, or return an existing one with the same name and data.

    Returns:
        The revision, or None if the name is taken by a revision with different data.
    """
    meta = revision.metadata
    try:
        return await client.create(revision)
    except AlreadyExists:
        found = await client.get(ControllerRevision, meta.namespace, meta.name)
        return found if found.data == revision.data else None


async def renumber(client: Client, revision: ControllerRevision, number: int) -> ControllerRevision:
    """Update a revision's number."""
    if revision.revision == number:
        return revision
    return await client.update(replace(revision, revision=number))


def revision_data(template: PodTemplateSpec, omit_timestamp: bool) -> Mapping[str, Any]:
    """Return the data for a new revision, in the form of v1.34 or else in the earlier one."""
    return template_data(template) if omit_timestamp else _data_before_1_34(template)


def holds_template(revision: ControllerRevision, template: PodTemplateSpec) -> bool:
    """Whether a revision stores a pod template, in either form."""
    return revision.data in (template_data(template), _data_before_1_34(template))


@by_identity
def _data_before_1_34(template: PodTemplateSpec) -> Mapping[str, Any]:
    """Return `template_data` with a null ``creationTimestamp`` in all metadata."""
    data: dict[str, Any] = json.loads(json.dumps(template_data(template)))
    wire = data["spec"]["template"]
    ephemeral = [volume.get("ephemeral", {}) for volume in wire["spec"].get("volumes", ())]
    claims = [each["volumeClaimTemplate"] for each in ephemeral if "volumeClaimTemplate" in each]
    for each in (wire, *claims):
        each.setdefault("metadata", {}).setdefault("creationTimestamp", None)
    return data
