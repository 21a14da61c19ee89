"""Read the comment that ``helm template`` puts above each document.

``# Source: shop/charts/db/templates/service.yaml`` names the chart, any subcharts, and a file in
their ``templates`` or ``crds`` folder.
"""

from __future__ import annotations

import re
from collections.abc import Sequence

from kcm_lite.api.codec.yaml import Document

_SOURCE = re.compile(r"^# Source: (?:[^/\n]+/(?:charts/[^/\n]+/)*)?(templates|crds)/", re.MULTILINE)


def source_folder(document: Document) -> str:
    """Return ``templates`` or ``crds``, or an empty string if a document has no such comment."""
    if document._node is None:
        return ""
    part = document._node.part
    if own := _SOURCE.search(str(part)):
        return own[1]
    # Helm copies a file in crds as it is, so one comment covers all of its documents.
    above = _SOURCE.match(part.last_line_with("# Source: "))
    return "crds" if above and above[1] == "crds" else ""


def default_tool(documents: Sequence[Document]) -> str:
    """Return the default of ``--apply-with``.

    Helm's labels prove nothing, because they remain in manifests that were copied from a chart.
    """
    return "helm" if documents and all(map(source_folder, documents)) else "kubectl"
