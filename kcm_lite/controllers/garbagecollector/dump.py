"""The garbage collector's graph in the DOT language, for its debug handler.

See: upstream ``pkg/controller/garbagecollector/dump.go``.
"""

import json
from collections.abc import Iterable, Mapping, Sequence

from kcm_lite.controllers.garbagecollector.graph import Graph, Identity, Node

GRAPHVIZ = "text/vnd.graphviz"


def answer(graph: Graph, path: str, query: Mapping[str, Sequence[str]]) -> tuple[str, str] | None:
    """Serve ``/graph``, or ``/graph?uid=...`` for the subgraph connected to an object.

    Returns:
        The content type and body, or None for an unknown path.
    """
    if path != "/graph":
        return None
    uids = query.get("uid", ())
    nodes = connected(graph, uids) if uids else graph.nodes
    return GRAPHVIZ, dot(nodes.values())


def connected(graph: Graph, uids: Iterable[str]) -> dict[str, Node]:
    """Return the nodes reachable from ``uids`` through owner references in either direction."""
    found: dict[str, Node] = {}
    waiting = list(uids)
    for uid in waiting:
        node = graph.nodes.get(uid)
        if node is None or uid in found:
            continue
        found[uid] = node
        waiting += [ref.uid for ref in node.owners]
        waiting += [dependent.identity.uid for dependent in node.dependents]
    return found


def dot(nodes: Iterable[Node]) -> str:
    """Return a DOT graph of the objects that have owners or dependents."""
    shown = {n.identity.uid: n for n in nodes if n.dependents or n.owners}
    vertices = {uid: vertex(node.identity, node) for uid, node in shown.items()}
    edges = set[tuple[str, str]]()
    for uid, node in shown.items():
        for ref in node.owners:
            edges.add((uid, ref.uid))
            if ref.uid not in vertices:
                missing = Identity(ref.kind, ref.api_version, "", ref.name, ref.uid)
                vertices[ref.uid] = vertex(missing, None)
    lines = ["strict digraph full {"]
    if vertices:
        lines += ["  // Node definitions.", *(vertices[uid] for uid in sorted(vertices))]
    if edges:
        edge_lines = (f"  {quote(a)} -> {quote(b)};" for a, b in sorted(edges))
        lines += ["  // Edge definitions.", *edge_lines]
    return "\n".join([*lines, "}", ""])


def vertex(who: Identity, node: Node | None) -> str:
    """Return the DOT statement for a node. If ``node`` is None, label it as missing."""
    group, _, version = who.api_version.rpartition("/")
    kind = ".".join(filter(None, (who.kind, version, group)))
    state = {
        "missing": node is None,
        "beingDeleted": node is not None and node.being_deleted,
        "deletingDependents": node is not None and node.deleting_dependents,
        "virtual": node is not None and node.virtual,
    }
    marks = ",".join(name for name, on in state.items() if on)
    label = f"uid={who.uid}\nnamespace={who.namespace}\n{kind}/{who.name}\n"
    attributes = {
        "label": label + (f"{marks.replace('missing', 'missingFromGraph')}\n" if marks else ""),
        "group": group,
        "version": version,
        "kind": who.kind,
        "namespace": who.namespace,
        "name": who.name,
        "uid": who.uid,
        **{name: str(on).lower() for name, on in state.items()},
    }
    rows = [f"    {name}={quote(value)}" for name, value in attributes.items()]
    return "\n".join([f"  {quote(who.uid)} [", *rows, "  ];"])


def quote(text: str) -> str:
    """Return a quoted and escaped string."""
    return json.dumps(text, ensure_ascii=False)
