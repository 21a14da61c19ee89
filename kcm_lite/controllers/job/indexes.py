# Generated from book/kubernetes/12_job_policies.ipynb by tools/tangle.py; edit it there.

"""Sets of completion indexes, stored and serialized as intervals.

>>> done = parse_indexes("1,3-5", completions=10)
>>> format_indexes(with_indexes(done, [2, 7]))
'1-5,7'

See: chapter *Job parallelism and failure policies*;
upstream ``pkg/controller/job/indexed_job_utils.go``.
"""

from bisect import bisect_left
from collections.abc import Iterable, Mapping

from kcm_lite.api.batch import COMPLETION_INDEX
from kcm_lite.api.core import Pod
from kcm_lite.api.golang import parse_int

# %% book/kubernetes/12_job_policies.ipynb#7a7c0e93
Interval = tuple[int, int]
Intervals = tuple[Interval, ...]
"""Sorted, non-adjacent ranges of indexes. Both ends of a range are inclusive."""


def merge(a: Intervals, b: Intervals) -> Intervals:
    """Return the union of two sorted lists of intervals, joining adjacent intervals."""
    out: list[Interval] = []
    i = j = 0
    while i < len(a) or j < len(b):
        if j == len(b) or (i < len(a) and a[i][0] < b[j][0]):
            first, last = a[i]
            i += 1
        else:
            first, last = b[j]
            j += 1
        if not out or first > out[-1][1] + 1:
            out.append((first, last))
        elif out[-1][1] < last:
            out[-1] = out[-1][0], last
    return tuple(out)


def with_indexes(intervals: Intervals, indexes: Iterable[int]) -> Intervals:
    """Return the intervals with ``indexes`` added. The indexes need not be sorted."""
    return merge(intervals, tuple((index, index) for index in sorted(set(indexes))))


def total(intervals: Intervals) -> int:
    """Return the number of indexes in the intervals."""
    return sum(last - first + 1 for first, last in intervals)


def has_index(intervals: Intervals, index: int) -> bool:
    """Whether an index is in one of the intervals."""
    at = bisect_left(intervals, index, key=lambda interval: interval[1])
    return at < len(intervals) and intervals[at][0] <= index


# %% book/kubernetes/12_job_policies.ipynb#f11537c6
def format_indexes(intervals: Intervals) -> str:
    """Format intervals for the status, such as ``0,2,3,5-7``. A range has three or more indexes."""
    return ",".join(
        str(first) if first >= last else f"{first}{',' if last == first + 1 else '-'}{last}"
        for first, last in intervals
    )


def parse_indexes(text: str, completions: int) -> Intervals:
    """Parse a string like ``0,2,5-7``, dropping invalid entries and out-of-range indexes."""
    out: list[Interval] = []
    for part in text.split(",") if text else ():
        ends = part.split("-")
        try:
            first = parse_int(ends[0])
            if first >= completions:
                break
            last = min(parse_int(ends[1]), completions - 1) if len(ends) > 1 else first
        except ValueError:
            continue
        if out and out[-1][1] == first - 1:
            out[-1] = out[-1][0], last
        else:
            out.append((first, last))
    return tuple(out)


# %% book/kubernetes/12_job_policies.ipynb#pod-index
UNKNOWN = -1
"""The index of a pod whose annotation is missing or invalid."""


def number_in(annotations: Mapping[str, str], name: str, default: int = 0) -> int:
    """Return an annotation as a non-negative integer, or ``default`` if missing or invalid."""
    text = annotations.get(name)
    if text is None:
        return default
    try:
        number = parse_int(text)
    except ValueError:
        return default
    return number if number >= 0 else default


def completion_index(pod: Pod) -> int:
    """Return a pod's completion index, or `UNKNOWN`."""
    return number_in(pod.metadata.annotations, COMPLETION_INDEX, UNKNOWN)


def indexes_of(pods: Iterable[Pod]) -> set[int]:
    """Return the completion indexes of the pods that have one."""
    found = {completion_index(pod) for pod in pods}
    return found - {UNKNOWN}


# %% book/kubernetes/12_job_policies.ipynb#3835ef43
def first_pending(taken: Intervals, count: int, completions: int) -> list[int]:
    """Return the first ``count`` indexes below ``completions`` that are not taken."""
    found: list[int] = []
    candidate = 0
    for first, last in (*taken, (completions, completions)):
        end = min(first, completions, candidate + count - len(found))
        found += range(candidate, end)
        candidate = max(candidate, last + 1)
        if len(found) == count:
            break
    return found
