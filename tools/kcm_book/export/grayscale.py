"""Give a plot's series dashes and patterns, because their colors print as similar grays."""

from collections import defaultdict
from copy import deepcopy
from itertools import cycle
from typing import Any

DASHES = ("solid", "8px,3px", "2px,4px", "10px,3px,2px,3px")
SHAPES = ("", "|", ".", "-", "+")  # diagonal lines would double the size of the image
PATTERN = {"fillmode": "overlay", "size": 8, "solidity": 0.25, "fgopacity": 0.45}


def with_patterns(figure: dict[str, Any]) -> dict[str, Any]:
    """Give each color but the first its own style. An author's own styles stay."""
    figure = deepcopy(figure)
    dashes: dict[str, str] = defaultdict(cycle(DASHES).__next__)
    shapes: dict[str, str] = defaultdict(cycle(SHAPES).__next__)
    for index, trace in enumerate(figure["data"]):  # by default, each trace has another color
        if trace["type"] in ("bar", "histogram"):
            marker = trace.setdefault("marker", {})
            if not marker.get("pattern", {}).get("shape"):
                shape = shapes[str(marker.get("color", index))]
                color = "black" if "text" in trace else "white"  # labels are usually white
                marker["pattern"] = PATTERN | {"shape": shape, "fgcolor": color}
        elif "stackgroup" in trace:
            shape = shapes[str(trace.get("fillcolor", index))]
            colors = {"fgcolor": "white", "fgopacity": 1, "bgcolor": trace.get("fillcolor")}
            trace.setdefault("fillpattern", PATTERN | colors | {"shape": shape})
        elif trace["type"] == "scatter" and "lines" in trace.get("mode", "lines"):
            line = trace.setdefault("line", {})
            if line.get("dash", "solid") == "solid":
                line["dash"] = dashes[str(line.get("color", index))]
    return figure
