"""The actions that a scenario can perform, listed in `ACTIONS`.

An action raises ``LookupError`` if it has no target, `CommandError` if kubectl would reject it, and
``StatusError`` if the API server rejects it. `steps` validates and performs
actions.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any

from kcm_lite.api.core import Node, Pod, Taint
from kcm_lite.api.meta import DeleteOptions, replace
from kcm_lite.api.objects.conditions import is_ready
from kcm_lite.sim.actions import helm
from kcm_lite.sim.actions.drain import cordon, drain
from kcm_lite.sim.actions.newpods import describe_new_pods
from kcm_lite.sim.actions.nodeupgrade import NodeUpgrade, begin_upgrade
from kcm_lite.sim.actions.release import apply_release
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.faults.target import evict, matching_pods
from kcm_lite.sim.faults.types import KINDS
from kcm_lite.sim.input.check import (
    Check,
    Problem,
    boolean,
    choice,
    integer,
    list_of,
    mapping,
    one_or_list,
    optional,
    record,
    string,
    strings,
    which_node,
)
from kcm_lite.sim.input.durations import duration
from kcm_lite.sim.kubectl import CommandError, Rollout, pod_spec_of
from kcm_lite.sim.kubelet.podstatus import PodState
from kcm_lite.sim.manifests.kinds import resource_named
from kcm_lite.sim.nodes.machines import node_object, report_node
from kcm_lite.sim.nodes.profile import snake
from kcm_lite.sim.nodes.shape import NodeShape, amounts

type Args = Mapping[str, Any]
type Do = Callable[[Cluster, Args], object]


@dataclass(frozen=True)
class Action:
    """The definition of an action: its keys, its required keys and its implementation."""

    fields: Mapping[str, Check]
    required: tuple[str, ...]
    do: Do


# ---- objects


def _create(cluster: Cluster, args: Args) -> None:
    cluster.create(args["object"])


def _apply(cluster: Cluster, args: Args) -> None:
    if "release" not in args:
        cluster.put(args["object"], args.get("manifest"))
    elif args["release"].helm:
        helm.upgrade(cluster, args["release"], args["overrides"])
    else:
        results = apply_release(cluster, args["release"])
        describe_new_pods(cluster, results, args.get("overrides") or {})


def _ref(args: Args) -> str:
    return f"{args['kind']}/{args['name']}"


def _options(args: Args, *keys: str) -> dict[str, Any]:
    """Return those of the keys that an action sets, as keyword arguments."""
    return snake({key: args[key] for key in keys if key in args})


def _object_options(cluster: Cluster, args: Args, *keys: str) -> dict[str, Any]:
    """Add the namespace, because an action never searches the others for its object."""
    return _options(args, *keys) | {"namespace": args.get("namespace") or cluster.namespace}


def _patch(cluster: Cluster, args: Args) -> None:
    body, kind = args["patch"], args.get("type", "strategic")
    cluster.patch(_ref(args), body, patch_type=kind, **_object_options(cluster, args))


def _scale(cluster: Cluster, args: Args) -> None:
    cluster.scale(_ref(args), **_object_options(cluster, args, "replicas"))


def _set_image(cluster: Cluster, args: Args) -> None:
    ref, options = _ref(args), _object_options(cluster, args)
    name = args.get("container", pod_spec_of(cluster.object(ref, **options)).containers[0].name)
    cluster.set_image(ref, {name: args["image"]}, **options)


def _rollout(command: Callable[..., str], cluster: Cluster, args: Args) -> str:
    """Run a ``kubectl rollout`` subcommand and return its output."""
    options = _object_options(cluster, args, "revision", "toRevision")
    return command(cluster.rollout, _ref(args), **options)


def _status(cluster: Cluster, args: Args) -> None:
    try:
        text = _rollout(Rollout.status, cluster, args)
    except CommandError as error:  # a failed rollout is a valid status, not a rejected action
        text = str(error)
    cluster.note("kubectl rollout status", text)


def _history(cluster: Cluster, args: Args) -> None:
    for line in _rollout(Rollout.history, cluster, args).splitlines():
        cluster.note("kubectl rollout history", line)


def _delete(cluster: Cluster, args: Args) -> None:
    name = args["name"]
    if name is None:  # for a Namespace, null means the scenario's namespace
        name = cluster.namespace
    cluster.delete(f"{args['kind']}/{name}", **_object_options(cluster, args, *DELETION))


def _on_newest_owned(do: Do, cluster: Cluster, args: Args) -> None:
    """Perform an action on the newest object of a kind that has an owner."""
    resource = resource_named(args["kind"], cluster.server.kinds)
    objects = cluster.objects(resource.type, namespace=args.get("namespace") or None)
    owned = [o.metadata for o in objects if o.metadata.owner_references]
    if not owned:
        raise LookupError(f"no {resource.kind} has an owner")
    newest = max(owned, key=lambda meta: (meta.creation_timestamp, int(meta.resource_version)))
    do(cluster, {**args, "name": newest.name})


# ---- pods


def picked(cluster: Cluster, args: Args) -> list[PodState]:
    """Return the pods that ``pick`` selects from those that match ``selector``.

    Raises:
        LookupError: No pod matches.
    """
    pods = list(matching_pods(cluster, args.get("selector", {}), args.get("namespace", "")))
    match args["pick"]:
        case "oldest":
            chosen = pods[:1]
        case "newest":
            chosen = pods[-1:]
        case "nth":
            chosen = [state for state in pods if state.index == args.get("n", 1)]
        case "ready" | "notReady" as pick:
            chosen = [state for state in pods if is_ready(state.pod) == (pick == "ready")][:1]
        case _:
            chosen = pods
    if not chosen:
        which = f"nth, n: {args.get('n', 1)}" if args["pick"] == "nth" else args["pick"]
        raise LookupError(f"no pod is there to pick ({which})")
    return chosen


def _delete_pod(cluster: Cluster, args: Args) -> None:
    options = DeleteOptions(grace_period_seconds=args.get("gracePeriodSeconds"))
    for state in picked(cluster, args):
        meta = state.pod.metadata
        cluster.server.delete(Pod, meta.namespace, meta.name, options)


def _evict_pod(cluster: Cluster, args: Args) -> None:
    for state in picked(cluster, args):
        evict(cluster, state)


def _mark_pod(cluster: Cluster, args: Args) -> None:
    """Set labels or annotations."""
    marks = {key: args[key] for key in ("labels", "annotations") if key in args}
    for state in picked(cluster, args):
        meta = state.pod.metadata
        cluster.server.patch(Pod, meta.namespace, meta.name, {"metadata": marks})


def _set_pod_phase(cluster: Cluster, args: Args) -> None:
    for state in picked(cluster, args):
        cluster.note("scenario", f"Pod/{state.pod.metadata.name} is set to {args['phase']}")
        cluster.kubelets.set_phase(state, args["phase"], reason=args.get("reason", ""))


def _set_pod_ready(cluster: Cluster, args: Args) -> None:
    readiness = "ready" if args["ready"] else "not ready"
    for state in picked(cluster, args):
        cluster.note("scenario", f"Pod/{state.pod.metadata.name} is marked {readiness}")
        cluster.kubelets.set_ready(state, args["ready"])


def _fail_probe(cluster: Cluster, args: Args) -> None:
    kind, seconds = args["probe"], args["for"]
    pods = [s for s in picked(cluster, args) if cluster.kubelets.fail_probe(s, kind, seconds)]
    if not pods:
        raise LookupError(f"none of the selected pods is running and has a {kind} probe")
    for state in pods:
        name = state.pod.metadata.name
        cluster.note("scenario", f"the {kind} probe of Pod/{name} fails for {seconds:g} s")


# ---- nodes


def _set_node_ready(cluster: Cluster, args: Args) -> None:
    name, ready = cluster.machines.named(args["node"]), args["ready"]
    cluster.server.get(Node, "", name)  # raises NotFound for an unknown node
    if args.get("stopHeartbeat", False):
        cluster.kubelets.fall_silent(name)
        cluster.note("scenario", f"Node/{name}: its kubelet stops sending heartbeats")
    elif cluster.machines.by_name[name].frozen:
        cluster.kubelets.resume(name, ready=ready)
    else:
        report_node(cluster.server, name, ready, cluster.clock.timestamp())


def _add_node(cluster: Cluster, args: Args) -> None:
    node = node_object(
        cluster.machines.last + 1,
        scenario=cluster.namespace,
        now=cluster.clock.timestamp(),
        labels=args.get("labels"),
        taints=_taints(args.get("taints", ())),
        shape=NodeShape(allocatable=args.get("allocatable", {})),
    )
    cluster.server.create(node)


def _remove_node(cluster: Cluster, args: Args) -> None:
    cluster.server.delete(Node, "", cluster.machines.named(args["node"]))


def _taints(raw: Iterable[Mapping[str, Any]]) -> tuple[Taint, ...]:
    return tuple(Taint(**{k: v for k, v in taint.items() if k != "remove"}) for taint in raw)


def _taint_node(cluster: Cluster, args: Args) -> None:
    node = cluster.server.get(Node, "", cluster.machines.named(args["node"]))
    # An empty effect removes every taint with the key.
    same = {(t.key, t.effect) for t in _taints(args["taints"])}
    kept = tuple(t for t in node.spec.taints if not {(t.key, t.effect), (t.key, "")} & same)
    added = _taints(t for t in args["taints"] if not (args.get("remove") or t.get("remove")))
    cluster.server.update(replace(node, spec=replace(node.spec, taints=kept + added)))


def _label_node(cluster: Cluster, args: Args) -> None:
    labels = {"metadata": {"labels": args["labels"]}}
    cluster.server.patch(Node, "", cluster.machines.named(args["node"]), labels)


def _cordon_node(cluster: Cluster, args: Args) -> None:
    cordon(cluster, cluster.machines.named(args["node"]), args.get("cordon", True))


def _drain_node(cluster: Cluster, args: Args) -> None:
    drain(cluster, cluster.machines.named(args["node"]), **_options(args, *_DRAIN))


def _upgrade_nodes(cluster: Cluster, args: Args) -> None:
    names = map(cluster.machines.named, args.get("nodes", cluster.machines.by_name))
    job = NodeUpgrade([*dict.fromkeys(names)], cluster.now, **_options(args, "downtime", *_DRAIN))
    begin_upgrade(cluster, job)


# ---- faults


def _inject(cluster: Cluster, args: Args) -> None:
    cluster.inject(args["fault"])


def _restart_manager(cluster: Cluster, args: Args) -> None:
    cluster.note("scenario", "the manager restarts")
    cluster.manager.kill()
    cluster.manager.start()


# ---- the table


def changes(value: Any, path: str, problems: list[Problem]) -> Mapping[str, str | None]:
    """Validate label or annotation changes. A null value removes the key."""
    out = mapping(value, path, problems)
    strings({k: v for k, v in out.items() if v is not None}, path, problems)
    return out


def patch(value: Any, path: str, problems: list[Problem]) -> Any:
    """Validate a patch: a mapping, or a list of operations for ``type: json``."""
    return (list_of(mapping) if isinstance(value, list) else mapping)(value, path, problems)


OBJECT: dict[str, Check] = {"kind": string, "name": string, "namespace": string}
DELETION: dict[str, Check] = {
    "propagation": choice("Background", "Foreground", "Orphan"),
    "gracePeriodSeconds": integer(0),
}
PICK: dict[str, Check] = {
    "pick": choice("oldest", "newest", "nth", "ready", "notReady", "all"),
    "n": integer(1),
    "selector": strings,
    "namespace": string,
}
TAINTS = list_of(
    record(
        {
            "key": string,
            "value": string,
            "effect": choice("NoSchedule", "PreferNoSchedule", "NoExecute"),
            "remove": boolean,
        },
        required=("key",),
    )
)
NODE: dict[str, Check] = {"node": which_node}
_DRAIN: dict[str, Check] = {"force": boolean, "gracePeriodSeconds": integer(0), "timeout": duration}

ACTIONS: dict[str, Action] = {
    "create": Action({"object": mapping}, ("object",), _create),
    "apply": Action({"object": mapping, "files": one_or_list(string)}, (), _apply),
    "patch": Action(
        {**OBJECT, "patch": patch, "type": choice("strategic", "merge", "json")},
        ("kind", "name", "patch"),
        _patch,
    ),
    "scale": Action({**OBJECT, "replicas": integer(0)}, ("kind", "name", "replicas"), _scale),
    "setImage": Action(
        {**OBJECT, "image": string, "container": string}, ("kind", "name", "image"), _set_image
    ),
    "restart": Action(OBJECT, ("kind", "name"), partial(_rollout, Rollout.restart)),
    "pause": Action(OBJECT, ("kind", "name"), partial(_rollout, Rollout.pause)),
    "resume": Action(OBJECT, ("kind", "name"), partial(_rollout, Rollout.resume)),
    "undo": Action(
        {**OBJECT, "toRevision": integer(0)}, ("kind", "name"), partial(_rollout, Rollout.undo)
    ),
    "status": Action({**OBJECT, "revision": integer(0)}, ("kind", "name"), _status),
    "history": Action({**OBJECT, "revision": integer(0)}, ("kind", "name"), _history),
    "delete": Action({**OBJECT, "name": optional(string), **DELETION}, ("kind", "name"), _delete),
    "deleteOwned": Action(
        {"kind": string, "namespace": string, **DELETION},
        ("kind",),
        partial(_on_newest_owned, _delete),
    ),
    "scaleOwned": Action(
        {"kind": string, "namespace": string, "replicas": integer(0)},
        ("kind", "replicas"),
        partial(_on_newest_owned, _scale),
    ),
    "deletePod": Action({**PICK, "gracePeriodSeconds": integer(0)}, ("pick",), _delete_pod),
    "evictPod": Action(PICK, ("pick",), _evict_pod),
    "relabelPod": Action({**PICK, "labels": changes}, ("pick", "labels"), _mark_pod),
    "annotatePod": Action({**PICK, "annotations": changes}, ("pick", "annotations"), _mark_pod),
    "setPodPhase": Action(
        {**PICK, "phase": choice("Failed", "Succeeded", "Running", "Pending"), "reason": string},
        ("pick", "phase"),
        _set_pod_phase,
    ),
    "setPodReady": Action({**PICK, "ready": boolean}, ("pick", "ready"), _set_pod_ready),
    "failProbe": Action(
        {**PICK, "probe": choice("liveness", "readiness"), "for": duration},
        ("pick", "probe", "for"),
        _fail_probe,
    ),
    "setNodeReady": Action(
        {**NODE, "ready": boolean, "stopHeartbeat": boolean}, ("node", "ready"), _set_node_ready
    ),
    "addNode": Action({"labels": strings, "taints": TAINTS, "allocatable": amounts}, (), _add_node),
    "removeNode": Action(NODE, ("node",), _remove_node),
    "taintNode": Action(
        {**NODE, "taints": TAINTS, "remove": boolean}, ("node", "taints"), _taint_node
    ),
    "labelNode": Action({**NODE, "labels": changes}, ("node", "labels"), _label_node),
    "cordonNode": Action({**NODE, "cordon": boolean}, ("node",), _cordon_node),
    "drain": Action({**NODE, **_DRAIN}, ("node",), _drain_node),
    "upgradeNodes": Action(
        {"nodes": list_of(which_node), "downtime": duration, **_DRAIN}, (), _upgrade_nodes
    ),
    "restartManager": Action({}, (), _restart_manager),
    **dict.fromkeys(KINDS, Action({}, (), _inject)),  # `check_fault` validates their keys
}
"""All actions, by name."""
