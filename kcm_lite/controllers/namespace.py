"""The namespace controller empties a terminating namespace, pods first, and then finalizes it.

See: upstream ``pkg/controller/namespace``.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import datetime
from functools import partial
from itertools import repeat

from kcm_lite.api.core import Namespace, NamespaceStatus, Pod
from kcm_lite.api.errors import MethodNotSupported, NotFound, StatusError
from kcm_lite.api.kinds.lookup import DiscoveryFailure, Kinds, NotServed
from kcm_lite.api.meta import Condition, DeleteOptions, Object, replace
from kcm_lite.api.scheme import Resource, resource_of
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import Cache
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.controllers.setup.gates import NAMESPACE, NamespaceGates
from kcm_lite.reconcile.decisions import record_decision
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run
from kcm_lite.reconcile.podutil import is_pod_terminal
from kcm_lite.reconcile.retry import backoff_limiter, retry_on_conflict
from kcm_lite.trace import Trace

AGENT = "namespace-controller"


@dataclass(frozen=True, slots=True, eq=False)
class NamespaceController:
    """The controller's state, passed as the first argument to its functions."""

    client: Client
    namespaces: Cache[Namespace]
    queue: RateLimitingQueue[str]
    clock: Clock
    gates: NamespaceGates = NAMESPACE
    trace: Trace | None = None
    kinds: Kinds = field(default_factory=Kinds)


QUEUE = "namespace"
FINALIZER = "kubernetes"
GRACE_PERIOD = 5.0
"""Seconds before the first sync, because other API servers may still be admitting new objects."""


async def sync_namespace(nc: NamespaceController, name: str) -> None:
    """Delete a namespace's contents, and finalize the namespace once it is empty.

    Raises:
        RuntimeError: Discovery failed, or some objects could not be deleted. The sync is retried
            with backoff.
    """
    if nc.namespaces.indexer.get(name) is None:
        return
    try:
        namespace = await nc.client.get(Namespace, "", name)
    except NotFound:
        return
    if namespace.metadata.deletion_timestamp is None or not namespace.spec.finalizers:
        return
    left = await delete_all_content(nc, namespace)
    if left.errors:
        raise RuntimeError("; ".join(left.errors))
    if left.seconds:
        nc.queue.add_after(name, left.seconds // 2 + 1)
    else:
        await finalize(nc, namespace)


async def finalize(nc: NamespaceController, namespace: Namespace) -> None:
    """Remove the controller's finalizer. The namespace is deleted if no others remain."""
    name, uid = namespace.metadata.name, namespace.metadata.uid

    async def attempt(retrying: bool) -> None:
        latest = await nc.client.get(Namespace, "", name) if retrying else namespace
        if latest.metadata.uid != uid:
            return
        others = sorted(set(latest.spec.finalizers) - {FINALIZER})
        emptied = replace(latest, spec=replace(latest.spec, finalizers=tuple(others)))
        with suppress(NotFound):
            await nc.client.update(emptied, subresource="finalize")
            what = f"it is empty; remaining finalizers: {', '.join(others) or 'none'}"
            record_decision(nc, AGENT, name, "finalizer", what)

    await retry_on_conflict(nc.clock, repeat(0), attempt)


# ---- deleting the contents

FINALIZER_SECONDS = 15
"""The estimated time for other controllers to remove their finalizers, in seconds."""


@dataclass(slots=True)
class _RemainingContent:
    """The objects that remain in a namespace after the delete requests.

    Attributes:
        seconds: The estimated time until all objects are gone, or 0 if there is no estimate.
        objects: The number of objects per resource.
        finalizers: The number of objects per finalizer.
        errors: The messages of failed deletions and of a failed discovery.
    """

    seconds: int = 0
    objects: Counter[str] = field(default_factory=Counter)
    finalizers: Counter[str] = field(default_factory=Counter)
    errors: list[str] = field(default_factory=list)


async def delete_all_content(nc: NamespaceController, namespace: Namespace) -> _RemainingContent:
    """Delete all objects in a namespace, and report the remaining ones in its status.

    With ordered deletion, which is the default, other objects are deleted only after all pods are
    gone. This keeps pods from outliving the objects that protect them, such as NetworkPolicies.
    """
    left, pods = _RemainingContent(), resource_of(Pod)
    failure = await nc.kinds.refresh()
    kinds = [r for r in nc.kinds if r.namespaced and nc.kinds.supports(r, "delete")]
    kinds = [r for r in kinds if not (failure and failure.affects(r))]
    if nc.gates.ordered_deletion and any(r is pods for r in kinds):
        await delete_all_of(nc, pods, namespace, left)
        kinds = [] if left.objects else [r for r in kinds if r is not pods]
    for kind in kinds:
        await delete_all_of(nc, kind, namespace, left)
    problems = failed(left.errors)
    if kinds:  # upstream does not count the pods that it waits for
        problems |= remaining(left.objects, left.finalizers)
    if failure:  # the namespace may contain objects of kinds that we do not know
        problems |= _undiscovered(failure)
        left.errors.append(failure.message)
    status = with_conditions(namespace.status, problems, nc.clock.timestamp())
    if status is not namespace.status:
        with suppress(StatusError):  # the next sync retries
            await nc.client.update_status(replace(namespace, status=status))
    return left


async def delete_all_of(
    nc: NamespaceController, kind: Resource, namespace: Namespace, left: _RemainingContent
) -> None:
    """Delete all objects of a kind in a namespace, and add any that remain to ``left``."""
    name = namespace.metadata.name
    try:
        seconds = await grace_period(nc, namespace) if kind.type is Pod else 0
        await _delete_collection(nc, kind, name)
        items = await _list(nc, kind, name)
    except (StatusError, OSError) as error:
        left.errors.append(str(error))
        return
    if not items:
        return
    finalizers = Counter(f for obj in items for f in obj.metadata.finalizers)
    left.objects[f"{kind.plural}.{kind.group}"] = len(items)
    left.finalizers += finalizers
    left.seconds = max(left.seconds, seconds or (FINALIZER_SECONDS if finalizers else 0))
    reason = f"{len(items)} {kind.plural} remain"
    if finalizers:
        reason += f", with finalizers {', '.join(finalizers)}"
    record_decision(nc, AGENT, name, "wait", reason)
    if not (seconds or finalizers):
        group, _, version = kind.api_version.rpartition("/")
        gvr = f"{group}/{version}, Resource={kind.plural}"
        left.errors.append(f"unexpected items still remain in namespace: {name} for gvr: {gvr}")


_UNSUPPORTED = (MethodNotSupported, NotFound, NotServed)


async def _delete_collection(nc: NamespaceController, kind: Resource, namespace: str) -> None:
    """Delete a kind's objects with one request, or one by one if the server cannot do that."""
    options = DeleteOptions(propagation_policy="Background")
    metadata = nc.kinds.metadata_type(kind)
    if nc.kinds.supports(kind, "deletecollection"):
        with suppress(*_UNSUPPORTED):
            await nc.client.call("deletecollection", metadata, namespace=namespace, options=options)
            return
    for obj in await _list(nc, kind, namespace):
        with suppress(*_UNSUPPORTED):
            await nc.client.delete(metadata, namespace, obj.metadata.name, options)


async def _list(nc: NamespaceController, kind: Resource, namespace: str) -> Sequence[Object]:
    """List the metadata of a kind's objects. A kind that is no longer served has none."""
    if nc.kinds.supports(kind, "list"):
        with suppress(*_UNSUPPORTED):
            return (await nc.client.list(nc.kinds.metadata_type(kind), namespace)).items
    return ()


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


# ---- conditions that explain what blocks the deletion

_FALSE_CONDITIONS = {
    "NamespaceDeletionDiscoveryFailure": (
        "ResourcesDiscovered",
        "All resources successfully discovered",
    ),
    "NamespaceDeletionGroupVersionParsingFailure": (
        "ParsedGroupVersions",
        "All legacy kube types successfully parsed",
    ),
    "NamespaceDeletionContentFailure": (
        "ContentDeleted",
        "All content successfully deleted, may be waiting on finalization",
    ),
    "NamespaceContentRemaining": ("ContentRemoved", "All content successfully removed"),
    "NamespaceFinalizersRemaining": (
        "ContentHasNoFinalizers",
        "All content-preserving finalizers finished",
    ),
}
"""The reason and message of each condition when it is false."""

type _TrueConditions = dict[str, tuple[str, str]]
"""The reason and message of each condition that is true."""


def failed(errors: Sequence[str]) -> _TrueConditions:
    """Return the condition that reports failed deletions."""
    if not errors:
        return {}
    text = f"Failed to delete all resource types, {len(errors)} remaining: "
    found = "ContentDeletionFailed", text + ", ".join(sorted(errors))
    return {"NamespaceDeletionContentFailure": found}


def _undiscovered(failure: DiscoveryFailure) -> _TrueConditions:
    """Return the condition that reports a failed discovery."""
    text = failure.message
    if failure.groups:
        text = f"Discovery failed for some groups, {len(failure.groups)} failing: {text}"
    return {"NamespaceDeletionDiscoveryFailure": ("DiscoveryFailed", text)}


def remaining(objects: Mapping[str, int], finalizers: Mapping[str, int]) -> _TrueConditions:
    """Return the conditions that report the remaining objects and finalizers.

    Args:
        objects: The number of objects per resource, such as ``pods.`` or ``deployments.apps``.
        finalizers: The number of objects per finalizer.
    """
    out: _TrueConditions = {}
    if objects:
        each = sorted(f"{name} has {n} resource instances" for name, n in objects.items())
        text = f"Some resources are remaining: {', '.join(each)}"
        out["NamespaceContentRemaining"] = "SomeResourcesRemain", text
    if finalizers:
        each = sorted(f"{name} in {n} resource instances" for name, n in finalizers.items())
        text = f"Some content in the namespace has finalizers remaining: {', '.join(each)}"
        out["NamespaceFinalizersRemaining"] = "SomeFinalizersRemain", text
    return out


def with_conditions(
    status: NamespaceStatus, wrong: _TrueConditions, now: datetime
) -> NamespaceStatus:
    """Return a status with all deletion conditions and their transition times updated."""
    old = {c.type: c for c in status.conditions}
    new = dict(old)
    for kind, default in _FALSE_CONDITIONS.items():
        value = "True" if kind in wrong else "False"
        before = old.get(kind)
        since = before.last_transition_time if before and before.status == value else now
        reason, message = wrong.get(kind, default)
        new[kind] = Condition(
            type=kind, status=value, reason=reason, message=message, last_transition_time=since
        )
    return status if new == old else replace(status, conditions=tuple(new.values()))


# ---- startup

WORKERS = "concurrent-namespace-syncs"
PERIOD = "namespace-sync-period"


def build(context: ControllerContext) -> Run:
    """Build the namespace controller."""
    # A sync sends two requests per kind, so the client needs a higher rate limit.
    usual = context.client_for(AGENT)
    qps, burst = usual.qps * 20, usual.burst * 100
    client = Client(
        usual.transport, usual.clock, agent=AGENT, qps=qps, burst=burst, metrics=usual.metrics
    )
    limiter = backoff_limiter(context.clock, 0.005, 60.0)
    loop = ControlLoop(context, AGENT, queue=QUEUE, limiter=limiter, client=client)
    namespaces, gates = loop.informer(Namespace), context.gates.of(NamespaceGates)
    nc = NamespaceController(
        client, namespaces, loop.queue, loop.clock, gates, loop.trace, context.kinds
    )

    def enqueue(namespace: Namespace, initial: bool = False) -> None:
        if namespace.metadata.deletion_timestamp is not None:
            nc.queue.add_after(namespace.metadata.name, GRACE_PERIOD)

    resync = context.setting(PERIOD, 300.0)
    namespaces.add_event_handler(enqueue, lambda old, cur: enqueue(cur), resync=resync)
    loop.add_workers(partial(sync_namespace, nc), context.setting(WORKERS, 10))
    return loop.run
