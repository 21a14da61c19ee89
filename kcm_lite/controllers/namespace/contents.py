"""Delete a namespace's contents, one kind at a time, and count the objects that remain.

See: upstream ``pkg/controller/namespace/deletion/namespaced_resources_deleter.go``.
"""

from __future__ import annotations

from collections import Counter
from contextlib import suppress
from dataclasses import dataclass, field

from kcm_lite.api.core import Namespace, Pod
from kcm_lite.api.errors import NotFound, StatusError
from kcm_lite.api.meta import DeleteOptions, replace
from kcm_lite.api.scheme import Resource, resource_of
from kcm_lite.controllers.namespace.conditions import failed, remaining, with_conditions
from kcm_lite.controllers.namespace.types import AGENT, NamespaceController
from kcm_lite.reconcile.podutil import is_pod_terminal
from kcm_lite.trace import Decision

FINALIZER_SECONDS = 15
"""The estimated time for other controllers to remove their finalizers, in seconds."""


@dataclass(slots=True)
class Left:
    """The objects that remain in a namespace after the delete requests.

    Attributes:
        seconds: The estimated time until all objects are gone, or 0 if there is no estimate.
        objects: The number of objects per resource.
        finalizers: The number of objects per finalizer.
        errors: The messages of failed deletions.
    """

    seconds: int = 0
    objects: Counter[str] = field(default_factory=Counter)
    finalizers: Counter[str] = field(default_factory=Counter)
    errors: list[str] = field(default_factory=list)


async def delete_all_content(nc: NamespaceController, namespace: Namespace) -> Left:
    """Delete all objects in a namespace, and report the remaining ones in its status.

    With ordered deletion, which is the default, other objects are deleted only after all pods are
    gone. This keeps pods from outliving the objects that protect them, such as NetworkPolicies.
    """
    left, pods = Left(), resource_of(Pod)
    kinds = [r for r in nc.kinds if r.namespaced]
    if nc.gates.ordered_deletion:
        await delete_all_of(nc, pods, namespace, left)
        kinds = [] if left.objects else [r for r in kinds if r is not pods]
    for kind in kinds:
        await delete_all_of(nc, kind, namespace, left)
    wrong = failed(left.errors)
    if kinds:  # upstream does not count the pods that it waits for
        wrong |= remaining(left.objects, left.finalizers)
    status = with_conditions(namespace.status, wrong, nc.clock.timestamp())
    if status is not namespace.status:
        with suppress(StatusError):  # the next sync retries
            await nc.client.update_status(replace(namespace, status=status))
    return left


async def delete_all_of(
    nc: NamespaceController, kind: Resource, namespace: Namespace, left: Left
) -> None:
    """Delete all objects of a kind in a namespace, and add any that remain to ``left``."""
    name = namespace.metadata.name
    try:
        seconds = await grace_period(nc, namespace) if kind.type is Pod else 0
        options = DeleteOptions(propagation_policy="Background")
        await nc.client.call("deletecollection", kind.type, namespace=name, options=options)
        items = (await nc.client.list(kind.type, name)).items
    except NotFound:
        return  # the kind is no longer served
    except (StatusError, OSError) as error:
        left.errors.append(str(error))
        return
    if not items:
        return
    finalizers = Counter(f for obj in items for f in obj.metadata.finalizers)
    left.objects[f"{kind.plural}.{kind.group}"] = len(items)
    left.finalizers += finalizers
    left.seconds = max(left.seconds, seconds or (FINALIZER_SECONDS if finalizers else 0))
    told = f"{len(items)} {kind.plural} remain"
    if finalizers:
        told += f", with finalizers {', '.join(finalizers)}"
    if nc.trace is not None and nc.trace.detail:
        nc.trace.write(Decision(nc.clock.time(), AGENT, name, "wait", name, told))
    if not (seconds or finalizers):
        group, _, version = f"/{kind.api_version}".rpartition("/")
        gvr = f"{group.removeprefix('/')}/{version}, Resource={kind.plural}"
        left.errors.append(f"unexpected items still remain in namespace: {name} for gvr: {gvr}")


async def grace_period(nc: NamespaceController, namespace: Namespace) -> int:
    """Return the longest termination grace period of a namespace's unfinished pods.

    The result is 0 once the namespace has been terminating for that long.
    """
    pods = (await nc.client.list(Pod, namespace.metadata.name)).items
    periods = [p.spec.termination_grace_period_seconds or 0 for p in pods if not is_pod_terminal(p)]
    since = namespace.metadata.deletion_timestamp
    assert since is not None
    longest = max(periods, default=0)
    return longest if (nc.clock.now() - since).total_seconds() < longest else 0
