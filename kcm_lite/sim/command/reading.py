"""Combine the files and options passed to ``kcm-lite simulate`` into one scenario."""

from __future__ import annotations

from dataclasses import dataclass, replace

from kcm_lite.api.core import Node
from kcm_lite.api.meta import Object
from kcm_lite.api.meta import replace as changed
from kcm_lite.api.yaml import read_path
from kcm_lite.sim.command import examples
from kcm_lite.sim.command.autoscalers import assumed_load
from kcm_lite.sim.command.inputfiles import read_files
from kcm_lite.sim.command.livenodes import nodes_of_pods
from kcm_lite.sim.command.livepods import broken_pods, failing_jobs
from kcm_lite.sim.command.questions import NO_QUESTIONS, Questions, ask, check_use
from kcm_lite.sim.input.check import BadInput, Problem
from kcm_lite.sim.input.exported import adapted
from kcm_lite.sim.input.manifests import Inert, read_documents
from kcm_lite.sim.nodes.machines import node_name
from kcm_lite.sim.nodes.shape import NodeShape
from kcm_lite.sim.scenario.parse import (
    DEFAULT,
    Scenario,
    expected_too_late,
    is_scenario,
    parse_scenario,
)


@dataclass(frozen=True)
class Options:
    """The command-line options of ``kcm-lite simulate``.

    Attributes:
        paths: Files, directories, or ``-`` for standard input.
        scenario: A scenario file to run against the manifests.
        until: Seconds to simulate. Defaults to the scenario's duration, or 60.
        questions: The what-if options.
        node_cpu: Allocatable CPUs per node.
        node_memory: Allocatable memory per node.
        node_pods: Maximum number of pods per node.
        node_label: Node label keys, each with values to assign round-robin.
    """

    paths: tuple[str, ...]
    scenario: str | None = None
    until: float | None = None
    seed: int | None = None
    nodes: int | None = None
    release: str | None = None
    qps: float | None = None
    burst: int | None = None
    questions: Questions = NO_QUESTIONS
    node_cpu: str | None = None
    node_memory: str | None = None
    node_pods: str | None = None
    node_label: tuple[tuple[str, tuple[str, ...]], ...] = ()


def _located(path: str) -> str:
    try:
        return examples.located(path)
    except ValueError as error:
        raise BadInput([Problem(path, str(error))]) from None


def read_input(options: Options) -> Scenario:
    """Load all input files and combine them with the options into one scenario.

    Raises:
        BadInput: A manifest, scenario or option is invalid.
        OSError: A file cannot be read.
    """
    documents, passed = read_files(tuple(map(_located, options.paths)))
    scenarios = [d for d in documents if is_scenario(d.raw)]
    if options.scenario is not None:
        for document in read_path(_located(options.scenario)):
            if "kind" in document.raw:
                raise BadInput(
                    [
                        Problem(
                            "kind",
                            "this file is a manifest, not a scenario; pass it without --scenario",
                        )
                    ],
                    document,
                )
            scenarios.append(document)
    check_use(options.questions, scenario=bool(scenarios))
    if len(scenarios) > 1:
        names = ", ".join(d.where for d in scenarios)
        raise BadInput([Problem("", f"only one scenario can be run at a time, found {names}")])
    plain = [d for d in documents if not is_scenario(d.raw)]
    if scenarios:
        scenario = parse_scenario(scenarios[0], release=options.release)
    elif plain:
        scenario = Scenario("default", qps=DEFAULT[0], burst=DEFAULT[1], source=plain[0].source)
    else:
        raise BadInput([Problem(", ".join(options.paths), "no manifests or scenario found")])
    chosen = {
        name: value
        for name in ("until", "seed", "nodes", "release", "qps", "burst")
        if (value := getattr(options, name)) is not None
    }
    scenario = replace(scenario, **chosen, node=_shape(scenario.node, options))
    if late := expected_too_late(scenario.expect, scenario.until):
        raise BadInput(late)
    manifests = read_documents(plain, scenario.namespace, release=scenario.release)
    described: list[Object | Inert] = [obj for obj in manifests if isinstance(obj, Node)]
    named: list[Object | Inert] = []
    if not scenarios and options.nodes is None:
        if not described:
            least, where = scenario.nodes, scenario.namespace
            named += nodes_of_pods(manifests, least=least, namespace=where, shape=scenario.node)
        if described or named:
            scenario = replace(scenario, nodes=0)  # use only the nodes from the manifests
    machines = {obj.metadata.name for obj in (*described, *named) if isinstance(obj, Node)}
    nodes = machines | {node_name(n) for n in range(1, scenario.nodes + 1)}
    objects, lines = adapted([*named, *manifests], nodes)
    if not scenarios:
        ends = options.until is not None
        scenario = ask(scenario, objects, options.questions, ends=ends)
        broken, told = broken_pods(manifests)
        asked_for = options.questions
        if (asked_for.exit_code, asked_for.fail, asked_for.duration) == (None, None, None):
            ends_badly, more = failing_jobs(manifests)
            broken, told = broken + ends_badly, told + more
        behaviour = scenario.profile
        behaviour = changed(behaviour, overrides=(*behaviour.overrides, *broken))
        scenario = replace(scenario, profile=behaviour)
        lines += told
    loads, assumed = assumed_load((*objects, *scenario.objects), scenario.load)
    return replace(
        scenario,
        objects=(*objects, *scenario.objects),
        load=(*scenario.load, *loads),
        notes=(*passed, *lines, *scenario.notes, *assumed),
        places=tuple((_name(m), d.where) for m, d in zip(manifests, plain, strict=True)),
        live=any(not isinstance(m, Inert) and m.metadata.uid for m in manifests),
    )


def _shape(shape: NodeShape, options: Options) -> NodeShape:
    """Override the scenario's node settings with the command-line options."""
    given = {"cpu": options.node_cpu, "memory": options.node_memory, "pods": options.node_pods}
    allocatable = {name: amount for name, amount in given.items() if amount is not None}
    return NodeShape(
        allocatable={**shape.allocatable, **allocatable},
        labels={**shape.labels, **dict(options.node_label)},
        taints=shape.taints,
    )


def _name(obj: Object | Inert) -> str:
    return obj.name if isinstance(obj, Inert) else obj.metadata.name
