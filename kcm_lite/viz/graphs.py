"""Draw the ownership graph, with an arrow from each dependent up to its owners."""

from collections.abc import Iterable

import plotly.graph_objects as go

from kcm_lite.controllers.garbagecollector.graph import Node

LIVE, GOING, VIRTUAL = "#2a78b5", "#c2571a", "#999999"
FITS = 6  # characters that fit inside a marker; longer names are placed beside it


def ownership(nodes: Iterable[Node]) -> go.Figure:
    """Draw all owners and dependents, plus unconnected objects of the same kind and namespace.

    All other objects are omitted, because a cluster has many of them.
    """
    all_nodes = list(nodes)
    linked = [n for n in all_nodes if n.owners or n.dependents]
    kinds = {(n.identity.kind, n.identity.namespace) for n in linked}
    shown = [n for n in all_nodes if (n.identity.kind, n.identity.namespace) in kinds]
    by_uid = {n.identity.uid: n for n in shown}
    depth = {uid: generation(node, by_uid) for uid, node in by_uid.items()}
    positions: dict[str, tuple[float, int]] = {}
    for level in sorted(set(depth.values())):
        row = [uid for uid in by_uid if depth[uid] == level]
        for i, uid in enumerate(row):
            positions[uid] = (i - (len(row) - 1) / 2, -level)
    figure = go.Figure()
    for uid, node in by_uid.items():
        for ref in node.owners:
            if ref.uid in positions:
                (x, y), (ax, ay) = positions[ref.uid], positions[uid]
                figure.add_annotation(
                    x=x, y=y, ax=ax, ay=ay, xref="x", yref="y", axref="x", ayref="y", text="",
                    showarrow=True, arrowhead=2, arrowwidth=1.6, arrowcolor=LIVE, standoff=24,
                    startstandoff=24,
                )  # fmt: skip
    inside = all(len(node.identity.name) <= FITS for node in shown)
    figure.add_scatter(
        x=[positions[uid][0] for uid in by_uid],
        y=[positions[uid][1] for uid in by_uid],
        mode="markers+text",
        text=[node.identity.name for node in shown],
        textposition="middle center" if inside else [beside(node) for node in shown],
        textfont={"color": "white"} if inside else {},
        marker={"size": 42, "color": [colour(node) for node in shown]},
        customdata=[str(node) for node in shown],
        hovertemplate="%{customdata}<extra></extra>",
        showlegend=False,
    )
    span = max((abs(x) for x, _ in positions.values()), default=0) + 1
    floor = min((y for _, y in positions.values()), default=0) - (0 if inside else 0.2)
    hidden = {"visible": False, "showgrid": False, "zeroline": False}
    figure.update_layout(
        height=round(150 + 100 * -floor),
        margin={"l": 8, "r": 8, "t": 16, "b": 8},
        xaxis={"range": [-span, span], **hidden},
        yaxis={"range": [floor - 0.6, 0.6], **hidden},
    )
    return figure


def colour(node: Node) -> str:
    """Return the color that shows whether a graph node is live, being deleted or virtual.

    A virtual node represents an object that is known only from an owner reference.
    """
    if node.virtual:
        return VIRTUAL
    return GOING if node.being_deleted or node.deleting_dependents else LIVE


def beside(node: Node) -> str:
    """Return a label position that does not overlap the node's arrows."""
    if node.dependents:
        return "middle right" if node.owners else "top center"
    return "bottom center"


def generation(node: Node, by_uid: dict[str, Node]) -> int:
    """Return the length of the longest owner chain above ``node``. A cycle counts once."""
    return _above(node, by_uid, ())


def _above(node: Node, by_uid: dict[str, Node], path: tuple[str, ...]) -> int:
    path = (*path, node.identity.uid)
    owners = [by_uid[r.uid] for r in node.owners if r.uid in by_uid and r.uid not in path]
    return max((1 + _above(owner, by_uid, path) for owner in owners), default=0)
