"""A simulated Kubernetes cluster that runs inside your Python process.

>>> cluster = Cluster(nodes=3)
>>> cluster.apply(open("web.yaml").read())          # doctest: +SKIP
>>> cluster.run_for(30)
>>> cluster.get("pods")
No resources found.

The cluster contains a virtual clock, an API server, the controllers, a scheduler and kubelets. At
``t=0``, all components are running and the informer caches have synced.
"""

from __future__ import annotations

import math
import random
from collections.abc import Callable, Collection, Iterable, Mapping
from datetime import UTC, datetime
from functools import partial
from typing import Any, TypeVar, cast

from kcm_lite.api._codec.serial import decode, encode
from kcm_lite.api._codec.yaml import load_documents
from kcm_lite.api._kinds.catalog import LATEST
from kcm_lite.api._kinds.gates import feature_gates
from kcm_lite.api.core import Namespace, Node, Pod, ResourceQuota
from kcm_lite.api.errors import NotFound
from kcm_lite.api.meta import DeleteOptions, Object, ObjectMeta
from kcm_lite.api.scheme import Resource, resource_of
from kcm_lite.apiserver._plugins.crdschema import definition_of, enforce_schemas
from kcm_lite.apiserver._plugins.serviceaddresses import reserve
from kcm_lite.apiserver._requests.quiet import separate_uids
from kcm_lite.apiserver.extensions import Extensions
from kcm_lite.apiserver.server import APIServer
from kcm_lite.apiserver.transport import Latency
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import SharedInformerFactory
from kcm_lite.client.resourcemetrics import NO_METRICS
from kcm_lite.client.transport import Transport
from kcm_lite.clock import Clock, VirtualClock
from kcm_lite.controllers._setup.builtin import ALL_BUILDS
from kcm_lite.controllers.context import TODAY, Gates
from kcm_lite.manager._context import DiscoveryTransport, create_controller_context
from kcm_lite.manager.featuregates import FeatureGates, text_of
from kcm_lite.reconcile.loop import Idle, Sign
from kcm_lite.sim._admission import (
    AssumedPriorityClasses,
    enforce_pod_security,
    taint_joining_nodes,
)
from kcm_lite.sim._kubelet.kubelet import Kubelets
from kcm_lite.sim._kubelet.startchecks import allowable_sysctls
from kcm_lite.sim._manifests.kinds import controllers_named, resource_named
from kcm_lite.sim._manifests.reading import (
    Inert,
    after_their_crds,
    crds_of_classes,
    custom_kinds,
    decode_inert,
    in_namespace,
    live_owners,
    read_documents,
    read_manifest,
)
from kcm_lite.sim._scheduler.binder import Binder
from kcm_lite.sim._storage.driver import Driver
from kcm_lite.sim._storage.state import Storage
from kcm_lite.sim.apply import Applied, apply, outcome
from kcm_lite.sim.faults._runtime.injection import Injection
from kcm_lite.sim.faults._runtime.plans import Plan, read_plan
from kcm_lite.sim.faults.process import ManagerProcess, Process
from kcm_lite.sim.faults.types import Fault
from kcm_lite.sim.faults.wire import FaultyWire
from kcm_lite.sim.input.chance import Chance
from kcm_lite.sim.input.durations import START
from kcm_lite.sim.input.releases import new_server
from kcm_lite.sim.kubectl import Rollout, scale, set_image
from kcm_lite.sim.nodes.heartbeats import INTERVAL
from kcm_lite.sim.nodes.load import Load, SimulatedMetrics, parse_load
from kcm_lite.sim.nodes.machines import Machines, first_nodes
from kcm_lite.sim.nodes.profile import Profile, parse_profile
from kcm_lite.sim.nodes.shape import PLAIN, NodeShape
from kcm_lite.sim.quota import QuotaLoop, count_now
from kcm_lite.sim.report.explain import Explanation, explain
from kcm_lite.sim.report.tables import Table, table
from kcm_lite.sim.report.timeline import Timeline, timeline
from kcm_lite.trace import Note, Trace

_Send = Callable[[APIServer, Object, Mapping[str, Any] | None], Object]
T = TypeVar("T", bound=Object)

LATENCY = Latency()
NO_SETTINGS: Mapping[str, Any] = {}

CLUSTER = "cluster"
"""The user agent that creates the cluster's initial objects."""

Manifest = Object | Mapping[str, Any]


class Cluster:
    """A simulated cluster.

    Args:
        nodes: The number of nodes, which are named node-1, node-2 and so on.
        seed: The random seed for UIDs, generated names and jitter. The same seed reproduces the
            same run.
        profile: Pod behavior (see `kcm_lite.sim.nodes.profile`). By default, pods become ready.
        qps: The maximum requests per second for each controller, or 0 for no limit.
        burst: The maximum burst of requests for each controller.
        controllers: The names of the controllers to run. ``*``, the default, stands for those that
            upstream enables by default and those that you register. ``-name`` excludes one.
        release: The Kubernetes version to emulate, such as ``"1.37"``. It sets both ``gates`` and
            ``api``.
        gates: Selects the Kubernetes version that the controllers emulate.
        api: The API server's version and feature gates. Fields of disabled features are dropped.
        start: The date and time at t=0, in UTC.
        detail: Whether to trace watch events, queue operations, syncs and decisions as well as
            writes.
        latency: The latency of API requests and watch events.
        namespace: The default namespace.
        faults: The faults to inject (see `kcm_lite.sim.faults.types`). Use `inject` to add more.
        node: The resources, labels and taints of each node.
        load: The simulated load (see `kcm_lite.sim.nodes.load`). By default, no metrics exist.
        heartbeat: The interval between node heartbeats, in seconds.
        settings: Controller flag values, such as ``{"node-monitor-period": 1.0}``.
        root_ca: The PEM bundle to publish as ``kube-root-ca.crt`` in every namespace, if any.

    Raises:
        BadInput: The profile is invalid, or a controller name is unknown.
        ValueError: ``release`` is not supported, or is combined with ``gates`` or ``api``.

    Attributes:
        clock: The virtual clock. ``clock.time()`` returns the seconds since the start.
        server: The API server. Direct calls take effect immediately, with the agent ``user``.
        extensions: The custom resources.
        trace: The record of everything that happened in the run.
        kubelets: The simulated kubelets.
        transport: The API connection. ``transport.writes`` counts the manager's writes.
        manager: The controller manager process.
        informers: The informers of the most recently started controller manager.
        rollout: ``kubectl rollout``: pause, resume, restart, undo, history, status.
        inert: The applied manifests of kinds that no controller acts on, such as Secrets.
        load: The source of simulated metrics, or None if no load was given.
        draining: The names of the nodes that are being drained.
    """

    # `ServedCluster` overrides these.
    _strict = False  # whether pods wait for objects that the input never mentions
    _disabled: Collection[str] = ()  # the components that an outside client provides

    def __init__(
        self,
        nodes: int = 3,
        seed: int = 0,
        *,
        profile: Profile | Mapping[str, Any] | None = None,
        qps: float = 20.0,
        burst: int = 30,
        controllers: Iterable[str] | None = None,
        release: str | None = None,
        gates: Gates = TODAY,
        api: FeatureGates | None = None,
        start: datetime = START,
        detail: bool = True,
        latency: Latency = LATENCY,
        namespace: str = "default",
        faults: Iterable[Fault] = (),
        node: NodeShape = PLAIN,
        load: Iterable[Load | Mapping[str, Any]] = (),
        heartbeat: float = INTERVAL,
        settings: Mapping[str, Any] = NO_SETTINGS,
        root_ca: bytes = b"",
        _token_signer: Sign | None = None,
    ) -> None:
        if not isinstance(profile, Profile):
            profile = parse_profile(profile)
        if release is not None:
            from kcm_lite.manager.start import gates_for  # most clusters need no manager options

            if api is not None or gates is not TODAY:
                raise ValueError("release sets both gates and api; pass either it or them")
            api = FeatureGates.for_release(release)
            gates = gates_for(api)
        wanted = controllers_named(controllers)
        self.namespace = namespace
        self.clock = VirtualClock(start if start.tzinfo else start.replace(tzinfo=UTC))
        self.trace = Trace(detail=detail)
        self.release = LATEST if api is None else text_of(api.release)
        self._api = FeatureGates() if api is None else api
        self.server = new_server(self.clock, self.trace, seed, api)
        self._priority_classes = AssumedPriorityClasses(self.server)
        if profile.version > 1:
            enforce_pod_security(self.server.registry)
        self.extensions = Extensions(self.server)
        enforce_schemas(self.server)
        self.machines = Machines()
        self._storage = Storage(self.server, strict=self._strict)
        self._scheduler = Binder(
            self.server,
            self.clock,
            self.machines,
            watch=latency.watch,
            storage=self._storage,
            enabled="scheduler" not in self._disabled,
        )
        self.kubelets = Kubelets(
            self.server,
            self.clock,
            self.machines,
            profile,
            chance=Chance(f"{seed}/kubelets"),
            watch=latency.watch,
            call=latency.call / 2,
            heartbeat=heartbeat,
            binder=self._scheduler,
            strict=self._strict,
            enabled="kubelet" not in self._disabled,
        )
        self._driver = Driver(
            self.server,
            self.clock,
            self.machines,
            self._storage,
            latency.watch + latency.call / 2,
            provisions="provisioner" not in self._disabled,
            attaches="attacher" not in self._disabled,
        )
        self.rollout = Rollout(self.server, self.locate, self.clock.now)
        self.inert: list[Inert] = []
        self.draining: set[str] = set()
        self._upgrading = False
        self._upgrade_due = -math.inf  # when the node that is being upgraded is back at the latest
        if wanted and "resourcequota-controller" not in wanted:
            QuotaLoop(self.server, self.clock, delay=latency.watch + latency.call / 2)
        self.server.subscribe(Node, self.machines.on_node)
        self.server.subscribe(Pod, self.kubelets.on_pod)
        for machine in first_nodes(nodes, namespace, self.clock.timestamp(), node):
            self.server.create(machine, agent=CLUSTER)
        self.ensure_namespace(namespace)
        # Use a separate random stream so that startup does not affect the UIDs of user objects.
        registry = self.server.registry
        chance, registry.rng = registry.rng, random.Random(f"{seed}/start")
        if self.kubelets.enabled:
            self.kubelets.heartbeats.begin_all()
        self.transport = FaultyWire(
            self.server, self.clock, latency=Latency(0.0, 0.0), trace=self.trace
        )
        self._seed, self._gates, self._controllers = seed, gates, wanted
        loads = parse_load(load)
        self.load = SimulatedMetrics(self.server, self.clock, loads) if loads else None
        self._qps, self._burst, self._settings, self._root_ca = qps, burst, settings, root_ca
        self._token_signer = _token_signer
        self.manager = ManagerProcess(self.transport, self.trace, self._build)
        self.manager.start()
        self.clock.settle(until=0.0)  # the caches sync without advancing the clock
        registry.rng = chance
        self.transport.latency = latency
        # Simulated nodes would keep the taint forever without the controller that removes it.
        if "node-lifecycle-controller" in self._controllers or not self.kubelets.enabled:
            taint_joining_nodes(registry)
        self.note(CLUSTER, f"{len(self.machines.by_name)} nodes, {', '.join(self._controllers)}")
        self.faults = Injection(self, seed)
        for fault in faults:
            self.inject(fault)

    def client_for(self, agent: str) -> Client:
        """Return a client with the given user agent and its own rate limiter."""
        return self._client(self.transport, self.clock, agent)

    def _client(self, transport: Transport, clock: Clock, agent: str) -> Client:
        return Client(transport, clock, agent=agent, qps=self._qps, burst=self._burst)

    def _connect(self, process: Process) -> Transport:
        return DiscoveryTransport(process.transport, self.server.kinds, self.load or NO_METRICS)

    def _build(self, process: Process, trace: Trace, lives: int) -> None:
        """Start the controllers in a process."""
        transport, clock = process.transport, process.clock
        life = f"{self._seed}/{lives}" if lives else f"{self._seed}"
        self.informers = SharedInformerFactory(
            Client(transport, clock, agent="shared-informers", qps=0),
            clock,
            rng=random.Random(f"{life}/informers"),
            name="shared-informers",
            trace=trace,
        )
        context = create_controller_context(
            self._connect(process),
            clock,
            trace,
            partial(self._client, transport, clock),
            self.informers,
            self._gates,
            random.Random(f"{life}/controllers"),
            self._settings,
            root_ca=lambda: self._root_ca,
            token_signer=lambda: self._token_signer,
        )
        runs = {name: ALL_BUILDS[name](context) for name in self._controllers}
        self._controllers = [name for name, run in runs.items() if not isinstance(run, Idle)]
        self._storage.controllers.update(self._controllers)
        self.informers.start()
        for name in self._controllers:
            clock.spawn(runs[name](), name=name)

    def inject(self, fault: Plan) -> None:
        """Inject a fault or a list of faults, either immediately or at their scheduled times.

        A fault is a `Fault`, or a dictionary with the same keys as in a scenario file. A dictionary
        can name a custom kind whose CRD has been applied.

        Raises:
            BadInput: A fault is invalid, or its end time has already passed.
        """
        for each in read_plan(fault, self.server.kinds):
            self.faults.add(each)

    # ---- time

    @property
    def now(self) -> float:
        """Seconds since the start."""
        return self.clock.time()

    def run_for(self, seconds: float) -> None:
        """Advance the simulation by the given number of seconds."""
        self.clock.run_for(seconds)

    def run_until(self, when: float) -> None:
        """Advance the simulation to time ``when``, in seconds since the start."""
        self.clock.run_until(when)

    def settle(self, *, until: float) -> float:
        """Run the simulation until the cluster is idle or the time limit (``until``) is reached."""
        return self.clock.settle(until=until)

    def close(self) -> None:
        """Stop the simulation."""
        self.clock.close()

    # ---- writing, as a user

    def apply(self, what: str | Manifest | Iterable[Manifest]) -> Applied:
        """Create or update objects, as ``kubectl apply`` does.

        Args:
            what: YAML text, an object, a mapping, or several of them.

        Returns:
            The stored objects of the simulated kinds. Other kinds are stored too, and are listed in
            `inert`. A custom resource whose CRD is missing is skipped, and the result says so.

        Raises:
            BadInput: The YAML or an object is invalid. Nothing was applied.
            StatusError: The API server rejected an object. Earlier objects remain applied.
        """
        written: list[Manifest]
        gates = feature_gates(self._api.enabled)
        if isinstance(what, str):
            documents = list(load_documents(what))
            with gates, custom_kinds((), self.server.kinds.own):
                prepared = read_documents(documents, self.namespace, release=self.release)
            written = [document.raw for document in documents]
        else:
            written = [what] if isinstance(what, Object | Mapping) else list(what)
            read = partial(read_manifest, namespace=self.namespace, release=self.release)
            with gates, custom_kinds(crds_of_classes(written), self.server.kinds.own):
                prepared = [
                    in_namespace(m, self.namespace)
                    if isinstance(m, Object)
                    else read(m, where=f"[{i}]")
                    for i, m in enumerate(written)
                ]
        reserve(self.server.registry, prepared)
        self._priority_classes.expect(prepared)
        lines, objects = [], []
        for i in after_their_crds(prepared):
            obj, manifest, before = prepared[i], written[i], len(self.trace.records)
            raw = manifest if isinstance(manifest, Mapping) else None
            if (stored := self.put(obj, raw)) is not None:
                objects.append(stored)
            if isinstance(obj, Inert) and not self._serves(obj):
                lines.append(f"{obj} skipped, because its CRD is missing")
            else:
                lines.append(outcome(obj, stored, self.trace.records[before:]))
        return Applied(lines, objects)

    def put(self, obj: Object | Inert, manifest: Mapping[str, Any] | None = None) -> Object | None:
        """Create or update a single object, and return it unless it is listed in `inert`.

        Args:
            obj: The object.
            manifest: The original manifest, if any, so that explicit zero values are applied.

        Raises:
            StatusError: The API server rejected the object.
        """
        return self._put(obj, manifest, apply)

    def _put(
        self, obj: Object | Inert, manifest: Mapping[str, Any] | None, send: _Send
    ) -> Object | None:
        stored = self._write(obj, manifest, send)
        return count_now(self.server, stored) if isinstance(stored, ResourceQuota) else stored

    def create(self, obj: T) -> T:
        """Create an object."""
        obj = obj if isinstance(obj, Inert) else in_namespace(obj, self.namespace)
        return cast(T, self._write(obj, None, lambda server, new, _: server.create(new)))

    def _write(
        self, obj: Object | Inert, manifest: Mapping[str, Any] | None, send: _Send
    ) -> Object | None:
        """Decode an object if necessary, prepare its namespace and owners, and send it."""
        if not isinstance(obj, Inert):
            self.ensure_namespace(obj.metadata.namespace)
            if self.now <= 0 and not self._strict:  # the nodes suit the workloads that run already
                self.kubelets.allowed_sysctls.update(allowable_sysctls(obj))
            if obj.unknown_fields and not definition_of(type(obj), self.server.kinds.own):
                obj = decode(encode(obj), type(obj), keep=True)  # its CRD comes in a later action
            return send(self.server, live_owners(obj, self.server), manifest)
        if decoded := decode_inert(obj, self.server.kinds):
            # Adding a Secret or a Role to the input must not change the generated names of pods.
            with separate_uids(self.server):
                self._write(*decoded, send)
        same = (i for i, old in enumerate(self.inert) if old[:4] == obj[:4])
        index = next(same, len(self.inert))
        self.inert[index : index + 1] = [obj]
        return None

    def _serves(self, inert: Inert) -> bool:
        """Return whether a manifest's kind is built in or defined by a CRD."""
        return self.server.kinds.find(inert.api_version, inert.kind) is not None

    def patch(self, ref: str, patch: Any, *, namespace: str = "", patch_type: str = "merge") -> Any:
        """Patch the object identified by ``kind/name``."""
        resource, where, name = self.locate(ref, namespace)
        return self.server.patch(resource.type, where, name, patch, patch_type=patch_type)

    def scale(self, ref: str, replicas: int, *, namespace: str = "") -> str:
        """Set the desired replica count of ``kind/name`` and return kubectl's output."""
        return scale(self.server, self.locate(ref, namespace), replicas)

    def set_image(self, ref: str, images: Mapping[str, str], *, namespace: str = "") -> str:
        """Set images by container name (``*`` for all) and return kubectl's output."""
        return set_image(self.server, self.locate(ref, namespace), images)

    def delete(
        self,
        ref: str,
        *,
        namespace: str = "",
        propagation: str = "Background",
        grace_period_seconds: int | None = None,
    ) -> None:
        """Delete ``kind/name`` and, depending on ``propagation``, its dependents."""
        resource, where, name = self.locate(ref, namespace)
        options = DeleteOptions(
            propagation_policy=propagation, grace_period_seconds=grace_period_seconds
        )
        self.server.delete(resource.type, where, name, options)

    def ensure_namespace(self, name: str) -> None:
        """Create a namespace if it does not exist."""
        if not name:
            return
        try:
            self.server.get(Namespace, "", name)
        except NotFound:
            self.server.create(Namespace(metadata=ObjectMeta(name=name)), agent=CLUSTER)

    def note(self, source: str, text: str) -> None:
        """Record an external action in the trace."""
        self.trace.write(Note(self.now, source, text))

    # ---- reading

    def locate(self, ref: str, namespace: str = "") -> tuple[Resource, str, str]:
        """Resolve a reference such as ``rs/web`` to a resource, namespace and name.

        Raises:
            ValueError: The reference is not ``kind/name``, or the kind is unknown.
        """
        kind, slash, name = ref.partition("/")
        if not slash or not name:
            raise ValueError(f'got "{ref}", want kind/name, for example rs/web')
        resource = resource_named(kind, self.server.kinds)
        return resource, (namespace or self.namespace) if resource.namespaced else "", name

    def object(self, ref: str, *, namespace: str = "") -> Any:
        """Return the object identified by ``kind/name``.

        Raises:
            NotFound: The object does not exist.
        """
        resource, where, name = self.locate(ref, namespace)
        return self.server.get(resource.type, where, name)

    def objects(self, kind: type[T], *, namespace: str | None = None) -> tuple[T, ...]:
        """Return all objects of a type in a namespace.

        If you omit the namespace, the cluster's default namespace is used. Pass an empty string to
        list the objects in all namespaces.
        """
        where = self.namespace if namespace is None else namespace
        return self.server.list(kind, where if resource_of(kind).namespaced else "").items

    def get(self, kind: str, *, namespace: str | None = None, wide: bool = False) -> Table:
        """Return a table of the objects of one kind, as ``kubectl get`` prints it."""
        resource = resource_named(kind, self.server.kinds)
        objects = self.objects(resource.type, namespace=namespace)
        return table(resource, objects, self.clock.now(), wide=wide)

    def timeline(self, *, start: float = 0.0) -> Timeline:
        """Return a human-readable timeline of the events since time ``start``."""
        return timeline(self.trace, start=start)

    def explain(self, ref: str, *, namespace: str = "") -> Explanation:
        """Explain the controllers' decisions about an object, including retries and delays."""
        return explain(self.trace, *self.locate(ref, namespace))
