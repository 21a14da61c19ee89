"""Choose a run's nodes: from manifests, from the pods of a dump, or generated."""

from dataclasses import dataclass, replace

from kcm_lite.api.core import Node
from kcm_lite.api.meta import Object
from kcm_lite.sim.nodes.machines import node_name
from kcm_lite.sim.nodes.shape import NodeShape
from kcm_lite.sim.scenario.parse import (
    Scenario,
)
from kcm_lite.sim.snapshots.pods import nodes_of_pods
from kcm_lite.whatif.inputs.assumednodes import with_assumed_nodes
from kcm_lite.whatif.inputs.existing import Existing
from kcm_lite.whatif.inputs.questions import Options
from kcm_lite.whatif.inputs.sources import Sources
from kcm_lite.whatif.inputs.upgrade import (
    valid_only,
)


@dataclass(frozen=True)
class Nodes:
    """The nodes that a run starts with.

    Attributes:
        scenario: The scenario, with the number and the shape of the generated nodes.
        inferred: The nodes that have no manifest, but that exported pods run on.
        names: The names of all nodes.
        are_assumed: Whether the input of an upgrade leaves the nodes to the defaults.
        has_others: Whether the user has described nodes that no dump has.
    """

    scenario: Scenario
    inferred: list[Node]
    names: set[str]
    are_assumed: bool
    has_others: bool


def choose_nodes(sources: Sources, existing: Existing, options: Options) -> Nodes:
    """Return the nodes that the manifests, the scenario and the options describe."""
    scenario = sources.scenario
    described = [obj for obj in existing.manifests if isinstance(obj, Node)]
    has_others = _has_other_nodes(scenario, options, described, is_written=sources.has_scenario)
    are_assumed = False
    if options.apply and not described:
        placed = [*existing.typed, *_first_install(sources)]
        scenario = with_assumed_nodes(scenario, placed, fixed=options.nodes is not None)
        sizes = options.nodes, options.node_cpu, options.node_memory, options.node_pods
        are_assumed = all(size is None for size in sizes)
    inferred: list[Node] = []
    if not sources.has_scenario and options.nodes is None:
        if not described:
            inferred += nodes_of_pods(
                existing.node_evidence,
                least=scenario.nodes,
                namespace=scenario.namespace,
                shape=scenario.node,
            )
        if described or inferred:
            scenario = replace(scenario, nodes=0)  # use only the nodes from the manifests
    names = {node.metadata.name for node in (*described, *inferred)}
    names |= {node_name(n) for n in range(1, scenario.nodes + 1)}
    return Nodes(scenario, inferred, names, are_assumed, has_others)


def _first_install(sources: Sources) -> list[Object]:
    """Return the objects of a first install, which has no old version that shows the nodes."""
    if not sources.is_first_install:
        return []
    items, _ = valid_only(sources.new_documents, sources.namespace, sources.scenario.release)
    return [obj for obj, _ in items if isinstance(obj, Object)]


def _has_other_nodes(
    scenario: Scenario, options: Options, described: list[Node], *, is_written: bool
) -> bool:
    """Return whether the user has described nodes, other than by exporting them."""
    if any(not node.metadata.uid for node in described):
        return True
    if options.nodes is not None or scenario.nodes != Scenario.nodes:
        return scenario.nodes > 0
    return scenario.node != NodeShape() and (is_written or not described)
