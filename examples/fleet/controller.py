"""A complete controller: a Fleet runs pods and publishes their addresses in a service directory.

    kubectl apply -f crd.yaml -f rbac.yaml
    python controller.py --kubeconfig=PATH

Use it on test clusters only. The chapter "Your own controller" builds this code step by step, and
shows how to create a kubeconfig for the ServiceAccount in rbac.yaml.
"""

import sys
from collections.abc import Awaitable, Callable
from contextlib import suppress
from datetime import datetime
from typing import ClassVar

from kcm_lite import UIDTrackingControllerExpectations, cli
from kcm_lite.api.core import ConfigMap, Container, Pod, PodSpec
from kcm_lite.api.errors import AlreadyExists, Conflict, NotFound, StatusError
from kcm_lite.api.meta import (
    Condition,
    Object,
    ObjectMeta,
    OwnerReference,
    Struct,
    controller_of,
    object_key,
    replace,
)
from kcm_lite.api.scheme import Rules, register
from kcm_lite.client.cache import Tombstone, last_state
from kcm_lite.controllers.registry import register_controller
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop
from kcm_lite.reconcile.podcontrol import new_controller_ref
from kcm_lite.reconcile.podutil import (
    POD_CONTROLLER_INDEX,
    filter_active_pods,
    filter_pods_by_owner,
    index_by_pod_controller,
    is_pod_ready,
)


class FleetSpec(Struct, frozen=True, kw_only=True):
    # Fields in KEPT are serialized even when they have their default value.
    KEPT: ClassVar[tuple[str, ...]] = ("replicas",)

    replicas: int = 1
    image: str = ""


class FleetStatus(Struct, frozen=True, kw_only=True):
    KEPT: ClassVar[tuple[str, ...]] = ("replicas", "ready_replicas")

    observed_generation: int = 0
    replicas: int = 0
    ready_replicas: int = 0
    conditions: tuple[Condition, ...] = ()


class Fleet(Object, frozen=True, kw_only=True):
    API_VERSION: ClassVar[str] = "example.com/v1"

    spec: FleetSpec = FleetSpec()
    status: FleetStatus = FleetStatus()


def register_fleet_kind() -> None:
    register(
        Fleet,
        "fleets",
        has_status=True,
        has_scale=True,
        columns={"DESIRED": "spec.replicas", "READY": "status.readyReplicas"},
        # An update of a custom resource must include a resourceVersion.
        rules=Rules(unconditional_update=False),
    )


def new_pod(fleet: Fleet) -> Pod:
    metadata = ObjectMeta(
        generate_name=f"{fleet.metadata.name}-",
        namespace=fleet.metadata.namespace,
        owner_references=(new_controller_ref(fleet),),
    )
    container = Container(name="main", image=fleet.spec.image)
    return Pod(metadata=metadata, spec=PodSpec(containers=(container,)))


def fleet_ref(pod: Pod) -> OwnerReference | None:
    """Return the pod's controller reference, if it points to a Fleet."""
    ref = controller_of(pod)
    if ref and (ref.api_version, ref.kind) == (Fleet.API_VERSION, Fleet.KIND):
        return ref
    return None


NAME = "fleet-controller"
WORKERS = 2
Reconcile = Callable[["FleetController", Fleet], Awaitable[None]]


class FleetController:
    """Calls a reconcile function whenever a Fleet or one of its pods changes."""

    def __init__(self, context: ControllerContext, reconcile: Reconcile) -> None:
        self.reconcile = reconcile
        self.loop = ControlLoop(context, NAME, queue="fleet")
        self.client = self.loop.client
        self.fleets = self.loop.reconciles(Fleet)
        self.pods = self.loop.owns(Pod)
        self.pods.add_indexers({POD_CONTROLLER_INDEX: index_by_pod_controller})
        self.loop.add_workers(self.sync, WORKERS)

        self.expectations = UIDTrackingControllerExpectations(context.clock)
        self.fleets.add_event_handler(on_delete=self.fleet_deleted)
        self.pods.add_event_handler(self.pod_added, self.pod_updated, self.pod_deleted)

    async def sync(self, key: str) -> None:
        if fleet := self.fleets.indexer.get(key):
            await self.reconcile(self, fleet)

    def active_pods(self, fleet: Fleet) -> list[Pod]:
        """Return the Fleet's cached pods, except finished and terminating ones."""
        owned = filter_pods_by_owner(self.pods.indexer, fleet, orphans=False)
        return filter_active_pods(owned)

    def pod_added(self, pod: Pod, initial: bool) -> None:
        if ref := fleet_ref(pod):
            self.expectations.creation_observed(ref.uid)

    def pod_updated(self, old: Pod, new: Pod) -> None:
        if new.metadata.deletion_timestamp:  # A graceful deletion starts as an update.
            self.pod_deleted(new)

    def pod_deleted(self, deleted: Pod | Tombstone[Pod]) -> None:
        pod = last_state(deleted)
        if ref := fleet_ref(pod):
            self.expectations.deletion_observed(ref.uid, object_key(pod))

    def fleet_deleted(self, deleted: Fleet | Tombstone[Fleet]) -> None:
        self.expectations.delete_expectations(last_state(deleted).metadata.uid)


def register_fleet_controller(name: str, reconcile: Reconcile) -> None:
    register_controller(
        name,
        lambda context: FleetController(context, reconcile).loop.run,
        agent=NAME,
        kind=Fleet,
        queue="fleet",
    )


async def scale(c: FleetController, fleet: Fleet) -> None:
    """Create or delete pods, unless the cache is missing our earlier writes."""
    if not c.expectations.satisfied_expectations(fleet.metadata.uid):
        return
    pods = c.active_pods(fleet)
    surplus = len(pods) - fleet.spec.replicas
    if surplus < 0:
        await create_pods(c, fleet, -surplus)
    elif surplus > 0:
        # Pods that are not ready serve no traffic, so delete them first.
        pods.sort(key=lambda pod: (is_pod_ready(pod), pod.metadata.name))
        await delete_pods(c, fleet, pods[:surplus])


async def create_pods(c: FleetController, fleet: Fleet, count: int) -> None:
    uid = fleet.metadata.uid
    c.expectations.expect_creations(uid, count)
    for created in range(count):
        try:
            await c.client.create(new_pod(fleet))
        except StatusError, OSError:
            # Do not wait for this pod, or for those that we have not requested.
            c.expectations.lower_expectations(uid, count - created, 0)
            raise


async def delete_pods(c: FleetController, fleet: Fleet, pods: list[Pod]) -> None:
    uid = fleet.metadata.uid
    c.expectations.expect_deletions(uid, map(object_key, pods))
    for deleted, pod in enumerate(pods):
        try:
            with suppress(NotFound):  # Already deleted: the watch will report it.
                await c.client.delete(Pod, pod.metadata.namespace, pod.metadata.name)
        except StatusError, OSError:
            for remaining in pods[deleted:]:
                c.expectations.deletion_observed(uid, object_key(remaining))
            raise


def set_condition(
    conditions: tuple[Condition, ...], new: Condition, now: datetime
) -> tuple[Condition, ...]:
    """Add or replace one condition, and keep those of other types."""
    by_type = {condition.type: condition for condition in conditions}
    old = by_type.get(new.type)
    since = old.last_transition_time if old and old.status == new.status else now
    by_type[new.type] = replace(new, last_transition_time=since)
    return tuple(by_type.values())


async def update_status(c: FleetController, fleet: Fleet) -> None:
    pods = c.active_pods(fleet)
    ready, desired = sum(map(is_pod_ready, pods)), fleet.spec.replicas
    if len(pods) != desired:
        value, reason = "False", "Scaling"
    elif ready < desired:
        value, reason = "False", "PodsNotReady"
    else:
        value, reason = "True", "PodsReady"
    condition = Condition(
        type="Ready",
        status=value,
        reason=reason,
        message=f"{ready} ready, {desired} desired",
        observed_generation=fleet.metadata.generation,
    )
    now = c.loop.clock.timestamp()
    status = replace(
        fleet.status,
        observed_generation=fleet.metadata.generation,
        replicas=len(pods),
        ready_replicas=ready,
        conditions=set_condition(fleet.status.conditions, condition, now),
    )
    if status != fleet.status:
        await c.client.update_status(replace(fleet, status=status))


NAMESPACE = "kcm-lite-fleet"
DIRECTORY = "fleet-directory"


def entry_name(fleet: Fleet) -> str:
    return f"{fleet.metadata.name}.{fleet.metadata.namespace}"


def ready_addresses(c: FleetController, fleet: Fleet) -> str:
    ready = filter(is_pod_ready, c.active_pods(fleet))
    return ",".join(sorted(pod.status.pod_ip for pod in ready))


async def get_or_create_directory(c: FleetController) -> ConfigMap:
    try:
        return await c.client.get(ConfigMap, NAMESPACE, DIRECTORY)
    except NotFound:
        metadata = ObjectMeta(namespace=NAMESPACE, name=DIRECTORY)
        return await c.client.create(ConfigMap(metadata=metadata))


async def publish(c: FleetController, fleet: Fleet) -> None:
    """Write the Fleet's directory entry. Raises Conflict after a concurrent write."""
    directory = await get_or_create_directory(c)
    data = {**directory.data, entry_name(fleet): ready_addresses(c, fleet)}
    if data != directory.data:
        await c.client.update(replace(directory, data=data))


FINALIZER = "example.com/directory-entry"


async def add_finalizer(c: FleetController, fleet: Fleet) -> None:
    finalizers = (*fleet.metadata.finalizers, FINALIZER)
    metadata = replace(fleet.metadata, finalizers=finalizers)
    await c.client.update(replace(fleet, metadata=metadata))


async def unpublish(c: FleetController, fleet: Fleet) -> None:
    """Remove the Fleet's entry. A missing entry or directory counts as success."""
    with suppress(NotFound):
        directory = await c.client.get(ConfigMap, NAMESPACE, DIRECTORY)
        data = dict(directory.data)
        if data.pop(entry_name(fleet), None) is not None:
            await c.client.update(replace(directory, data=data))


async def finalize(c: FleetController, fleet: Fleet) -> None:
    """Clean up, and only then let the API server remove the Fleet."""
    if FINALIZER not in fleet.metadata.finalizers:
        return
    await unpublish(c, fleet)
    others = tuple(name for name in fleet.metadata.finalizers if name != FINALIZER)
    metadata = replace(fleet.metadata, finalizers=others)
    with suppress(NotFound):  # A stale cache can still hold a removed Fleet.
        await c.client.update(replace(fleet, metadata=metadata))


def steps_for(fleet: Fleet) -> list[Reconcile]:
    if fleet.metadata.deletion_timestamp:
        return [finalize]
    if FINALIZER not in fleet.metadata.finalizers:
        return [add_finalizer]  # This update triggers the next sync.
    return [scale, update_status, publish]


REQUEUE_SECONDS = 60


async def reconcile(c: FleetController, fleet: Fleet) -> None:
    errors: list[Exception] = []
    for step in steps_for(fleet):
        try:
            await step(c, fleet)
        except (StatusError, OSError) as error:
            errors.append(error)
            # Losing a race with another writer is routine, so it needs no warning.
            if not isinstance(error, Conflict | AlreadyExists):
                c.loop.recorder.event(fleet, "Warning", "ReconcileFailed", str(error))
    if errors:
        raise errors[0]  # The worker requeues the key with exponential backoff.
    c.loop.queue.add_after(object_key(fleet), REQUEUE_SECONDS)


MANAGER_FLAGS = [
    f"--controllers={NAME}",
    # The default Lease and port belong to kube-controller-manager.
    f"--leader-elect-resource-namespace={NAMESPACE}",
    f"--leader-elect-resource-name={NAME}",
    "--secure-port=0",
    # Release the Lease on shutdown, so that a restart need not wait for it to expire.
    "--feature-gates=ControllerManagerReleaseLeaderElectionLockOnExit=true",
]


def main() -> int:
    register_fleet_kind()
    register_fleet_controller(NAME, reconcile)
    return cli.main(["controller-manager", *MANAGER_FLAGS, *sys.argv[1:]])


if __name__ == "__main__":
    sys.exit(main())
