"""Read manifests and scenario files, and combine them with the options into one scenario."""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Iterable
from dataclasses import dataclass, replace

from kcm_lite.api.codec.yaml import Document, read_path
from kcm_lite.api.core import Node, Pod
from kcm_lite.api.meta import Object
from kcm_lite.api.meta import replace as changed
from kcm_lite.sim.actions.helm import (
    RELEASE_NAME,
    annotations_of,
    is_hook,
    previous_manifest,
)
from kcm_lite.sim.actions.release import last_applied
from kcm_lite.sim.input.check import BadInput, Problem, show
from kcm_lite.sim.manifests import examples
from kcm_lite.sim.manifests.acceptances import DEFAULT_FILE, read_acceptances
from kcm_lite.sim.manifests.deleted import without_deleted
from kcm_lite.sim.manifests.exported import adapted
from kcm_lite.sim.manifests.files import read_files, skip_notes, without_test_hooks
from kcm_lite.sim.manifests.kinds import custom_kinds
from kcm_lite.sim.manifests.reading import Key, Loaded, key_of, read_documents
from kcm_lite.sim.nodes.machines import node_name
from kcm_lite.sim.nodes.shape import NodeShape
from kcm_lite.sim.scenario.parse import (
    Scenario,
    expected_too_late,
    is_scenario,
    parse_scenario,
)
from kcm_lite.sim.scenario.settings import release_arguments
from kcm_lite.sim.snapshots.pods import broken_pods, failing_jobs, nodes_of_pods
from kcm_lite.whatif.failon import selected_checks
from kcm_lite.whatif.inputs.assumednodes import with_assumed_nodes
from kcm_lite.whatif.inputs.defaultload import assumed_load
from kcm_lite.whatif.inputs.questions import (
    NO_WHAT_IF,
    ONE_OFF_PODS_SUCCEED,
    WhatIf,
    apply_what_if,
    validate_what_if,
)
from kcm_lite.whatif.inputs.rendered import default_tool
from kcm_lite.whatif.inputs.unsettled import unsettled_objects
from kcm_lite.whatif.inputs.upgrade import (
    duplicate_warnings,
    is_rendered_hook,
    read_upgrade,
    release_namespace,
    secret_warnings,
    tool_warnings,
    valid_only,
    with_helm,
)

FIRST_INSTALL = (
    "warning: the old version has no manifests, so this is checked as a first install, "
    "on nodes that suit the new version"
)


@dataclass(frozen=True)
class Options:
    """The command-line options of ``kcm-lite simulate``.

    Attributes:
        paths: Files, directories, or ``-`` for standard input.
        scenario: A scenario file to run against the manifests.
        until: Seconds to simulate. Defaults to the scenario's duration, or at least 60.
        questions: The what-if options.
        node_cpu: Allocatable CPUs per node.
        node_memory: Allocatable memory per node.
        node_pods: Maximum number of pods per node.
        node_label: Node label keys, each with values to assign round-robin.
        apply: The paths of the manifests to apply once those in ``paths`` have settled.
        apply_with: The tool that applies them: ``kubectl``, ``helm`` or ``helm3``.
        fail_on: The values of ``--fail-on``, which select the checks that decide the exit code.
        accept: The file that lists the accepted findings.
    """

    paths: tuple[str, ...]
    scenario: str | None = None
    until: float | None = None
    seed: int | None = None
    nodes: int | None = None
    release: str | None = None
    qps: float | None = None
    burst: int | None = None
    questions: WhatIf = NO_WHAT_IF
    node_cpu: str | None = None
    node_memory: str | None = None
    node_pods: str | None = None
    node_label: tuple[tuple[str, tuple[str, ...]], ...] = ()
    apply: tuple[str, ...] = ()
    apply_with: str | None = None
    fail_on: tuple[str, ...] = ()
    accept: str | None = None


def _resolve_example(path: str) -> str:
    try:
        return examples.resolve(path)
    except ValueError as error:
        raise BadInput([Problem(path, str(error))]) from None


def read_input(options: Options) -> Scenario:
    """Load all input files and combine them with the options into one scenario.

    Raises:
        BadInput: A manifest, scenario or option is invalid.
        OSError: A file cannot be read.
    """
    if options.apply.count("-") + ("-" in options.paths) > 1:
        text = "standard input (-) can be read only once; save one of the inputs to a file"
        raise BadInput([Problem("--apply", text)])
    for flag, value in (("--apply-with", options.apply_with), ("--accept", options.accept)):
        if value is not None and not options.apply:
            raise BadInput([Problem(flag, "this option requires --apply")])
    checks = selected_checks(options.fail_on, is_upgrade=bool(options.apply))
    # A check must not block what kubectl and Helm accept, or the first version of an application.
    repeats: list[str] = []
    documents, unread = read_files(
        tuple(map(_resolve_example, options.paths)),
        repeats if options.apply else None,
        may_be_empty=bool(options.apply),
    )
    warnings = [] if documents else [FIRST_INSTALL]
    skipped = skip_notes(unread)
    scenarios = [d for d in documents if is_scenario(d.raw)]
    if options.scenario is not None:
        if not (written := options.scenario and read_path(_resolve_example(options.scenario))):
            text = f"no scenario found in {show(options.scenario)}; pass a scenario file"
            raise BadInput([Problem("--scenario", text)])
        for document in written:
            if "kind" in document.raw:
                text = "this file is a manifest, not a scenario; pass it without --scenario"
                raise BadInput([Problem("kind", text)], document)
            scenarios.append(document)
    validate_what_if(options.questions, scenario=bool(scenarios), upgrade=bool(options.apply))
    if len(scenarios) > 1:
        names = ", ".join(d.where for d in scenarios)
        raise BadInput([Problem("", f"only one scenario can be run at a time, found {names}")])
    plain = [d for d in documents if not is_scenario(d.raw)]
    if scenarios:
        with custom_kinds(d.raw for d in plain):
            scenario = parse_scenario(scenarios[0], release=options.release)
    elif plain or options.apply:
        source = plain[0].source if plain else ", ".join(options.paths)
        scenario = Scenario("default", source=source)
        plain, hooks = without_test_hooks(plain)
        skipped += hooks
    else:
        raise BadInput([Problem(", ".join(options.paths), "no manifests or scenario found")])
    chosen = {
        name: value
        for name in ("until", "seed", "nodes", "release", "qps", "burst")
        if (value := getattr(options, name)) is not None
    }
    scenario = replace(scenario, **chosen, node=_node_shape(scenario.node, options))
    if late := expected_too_late(scenario.expect, scenario.until):
        raise BadInput(late)
    paths = tuple(map(_resolve_example, options.apply))
    files = read_files(paths, repeats)
    tool = options.apply_with or default_tool(files[0])
    helm = tool in ("helm", "helm3")
    namespace = (helm and release_namespace(plain, files[0])) or scenario.namespace
    if options.apply:
        running, invalid = valid_only(plain, namespace, scenario.release)
        warnings += [*invalid, *(f"warning: {text}" for text in repeats)]
    else:
        running = [
            *zip(read_documents(plain, namespace, release=scenario.release), plain, strict=True)
        ]
    # Even the pods of a deleted workload show which nodes exist.
    node_evidence = [obj for obj, _ in running if isinstance(obj, Object)]
    unsettled = tuple(unsettled_objects(running, scenario.namespace))
    running, deletions = without_deleted(running)
    skipped += deletions
    # Helm creates each hook at its event, if at all.
    installed = [(obj, d) for obj, d in running if not (helm and is_rendered_hook(d))]
    manifests, plain = [obj for obj, _ in installed], [d for _, d in installed]
    typed = [obj for obj in manifests if isinstance(obj, Object)]
    described = [obj for obj in typed if isinstance(obj, Node)]
    named: list[Node] = []
    has_other_nodes = _has_other_nodes(scenario, options, described, is_written=bool(scenarios))
    if options.apply and not described:
        # A first install says nothing about the nodes, so its own needs are assumed instead.
        first = () if documents else valid_only(files[0], namespace, scenario.release)[0]
        placed = [*typed, *(obj for obj, _ in first if isinstance(obj, Object))]
        scenario = with_assumed_nodes(scenario, placed, fixed=options.nodes is not None)
        sizes = options.nodes, options.node_cpu, options.node_memory, options.node_pods
        scenario = replace(scenario, _nodes_assumed=all(size is None for size in sizes))
    if not scenarios and options.nodes is None:
        if not described:
            least, where = scenario.nodes, scenario.namespace
            named += nodes_of_pods(node_evidence, least=least, namespace=where, shape=scenario.node)
        if described or named:
            scenario = replace(scenario, nodes=0)  # use only the nodes from the manifests
    machines = {obj.metadata.name for obj in (*described, *named)}
    nodes = machines | {node_name(n) for n in range(1, scenario.nodes + 1)}
    gates = release_arguments(scenario.release)["gates"]
    objects, lines = adapted([*named, *manifests], nodes, gates)
    upgrade = None
    previous = dict(last_applied(manifests, plain))
    scenario = replace(scenario, live=any(obj.metadata.uid for obj in typed))
    if not scenarios:
        fixed_end = options.until is not None
        upgrade = read_upgrade(paths, files, manifests, scenario, namespace) if paths else None
        targets = [obj for obj in objects if isinstance(obj, Object)]
        if upgrade and helm:
            upgrade = with_helm(upgrade, running, server_side=tool == "helm")
            targets += [o for o, d in running if is_rendered_hook(d) and isinstance(o, Object)]
            if any(isinstance(o, Pod) and is_hook(d) for o, d in (*running, *upgrade.items)):
                overrides = (*scenario.profile.overrides, ONE_OFF_PODS_SUCCEED)
                scenario = replace(scenario, profile=changed(scenario.profile, overrides=overrides))
            previous |= {
                key_of(obj): previous_manifest(obj, d)
                for obj, d in running
                if key_of(obj) in previous and RELEASE_NAME in annotations_of(d)
            }
        with custom_kinds(d.raw for d in (*plain, *(upgrade.documents if upgrade else ()))):
            scenario = apply_what_if(
                scenario, targets, options.questions, ends=fixed_end, upgrade=upgrade
            )
        broken, failure_notes = broken_pods(typed)
        what_if = options.questions
        if (what_if.exit_code, what_if.fail, what_if.duration) == (None, None, None):
            ends_badly, more = failing_jobs(typed)
            broken, failure_notes = broken + ends_badly, failure_notes + more
        profile = changed(scenario.profile, overrides=(*scenario.profile.overrides, *broken))
        scenario = replace(scenario, profile=profile)
        lines += failure_notes
    loads, assumed = assumed_load((*objects, *scenario.objects), scenario.load)
    releases = [step.args["release"] for step in scenario.actions if "release" in step.args]
    for release in releases:  # it may add an autoscaler
        combined = (*objects, *scenario.objects, *release.objects)
        added, more_notes = assumed_load(combined, (*scenario.load, *loads))
        loads, assumed = loads + added, (*assumed, *more_notes, *release.notes)
    return replace(
        scenario,
        objects=(*objects, *scenario.objects),
        load=(*scenario.load, *loads),
        notes=(*skipped, *lines, *scenario.notes, *(n for n in assumed if n not in skipped)),
        _skipped=(*unread, *(item for release in releases for item in release.skipped)),
        _last_applied=tuple(previous.items()) if releases else (),
        _warnings=(
            *(() if options.apply else duplicate_warnings(manifests, plain)),
            *warnings,
            *secret_warnings([*plain, *(upgrade.documents if upgrade else ())]),
            *tool_warnings([d for _, d in running], upgrade),
        ),
        _checks=checks,
        _has_other_nodes=has_other_nodes,
        _accepted=read_acceptances(options.accept) if options.apply else (),
        _accept_file=options.accept or DEFAULT_FILE,
        places=_locations(objects, manifests, plain),
        _exported=tuple(obj for obj in typed if obj.metadata.uid),
        _unsettled=unsettled,
    )


def _has_other_nodes(
    scenario: Scenario, options: Options, described: list[Node], *, is_written: bool
) -> bool:
    """Return whether the user has described nodes, other than by exporting them."""
    if any(not node.metadata.uid for node in described):
        return True
    if options.nodes is not None or scenario.nodes != Scenario.nodes:
        return scenario.nodes > 0
    return scenario.node != NodeShape() and (is_written or not described)


def _node_shape(shape: NodeShape, options: Options) -> NodeShape:
    """Override the scenario's node settings with the command-line options."""
    given = {"cpu": options.node_cpu, "memory": options.node_memory, "pods": options.node_pods}
    allocatable = {name: amount for name, amount in given.items() if amount is not None}
    labels = {**shape.labels, **dict(options.node_label)}
    return changed(shape, allocatable={**shape.allocatable, **allocatable}, labels=labels)


def _locations(
    objects: Iterable[Loaded], manifests: Iterable[Loaded], documents: Iterable[Document]
) -> tuple[tuple[str, str], ...]:
    """Return the name and location of each object, after `adapted` has reordered the manifests."""
    by_key: dict[Key, deque[str]] = defaultdict(deque)
    for manifest, document in zip(manifests, documents, strict=True):
        by_key[key_of(manifest)].append(document.where)
    keys = map(key_of, objects)
    return tuple((key[3], by_key[key].popleft() if by_key[key] else "") for key in keys)
