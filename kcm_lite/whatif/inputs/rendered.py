"""Read the comment that ``helm template`` puts above each document.

``# Source: shop/charts/db/templates/service.yaml`` names the chart, any subcharts, and a file in
their ``templates`` or ``crds`` folder.
"""

import re
from bisect import bisect_left
from collections.abc import Sequence
from functools import lru_cache

from kcm_lite.api.codec.yaml import Document

POST_RENDERED = "generated-by-postrender"
"""Stands in for the folder of an object that a post-renderer of Helm 4 adds. It names no chart."""

_SOURCE = re.compile(
    r"^\ufeff?# Source: (?:(?P<chart>[^/\n]+)/(?:charts/[^/\n]+/)*)?"
    rf"(?P<folder>templates|crds|{POST_RENDERED})(?:/|-\d+\.yaml)",
    re.MULTILINE,
)
_NO_CONTENT = re.compile(r"(?:[\s\ufeff]+|#[^\n]*|---)*")  # blank lines, comments and separators


@lru_cache(maxsize=1)  # so that a file is not searched again for each of its documents
def _comments(text: str) -> list[re.Match[str]]:
    return [*_SOURCE.finditer(text)]


def _comment_of(document: Document) -> re.Match[str] | None:
    """Return a document's own comment, or the one that it inherits."""
    if document._node is None:
        return None
    part = document._node.part
    comments = _comments(part._text)
    index = bisect_left(comments, part._start, key=re.Match.start)
    if index < len(comments) and comments[index].start() < part._end:
        return comments[index]
    if index == 0:
        return None
    above = comments[index - 1]
    # Helm copies a file in crds as it is, so one comment covers all of its documents.
    if above["folder"] == "crds":
        return above
    # If a condition leaves a document empty, Helm prints a separator after the next comment.
    gap = _NO_CONTENT.match(part._text, above.start())
    return above if gap and gap.end() >= part._start else None


def source_folder(document: Document) -> str:
    """Return ``templates``, ``crds`` or `POST_RENDERED`, or an empty string without a comment."""
    comment = _comment_of(document)
    return comment["folder"] if comment else ""


def source_chart(document: Document) -> str:
    """Return the top-level chart that a document's comment names, or an empty string."""
    comment = _comment_of(document)
    return (comment and comment["chart"]) or ""


def default_tool(documents: Sequence[Document]) -> str:
    """Return the default of ``--apply-with``.

    Helm's labels prove nothing, because they remain in manifests that were copied from a chart.
    """
    return "helm" if documents and all(map(source_folder, documents)) else "kubectl"
