"""Notice that the reader's code is filling the memory, in time to interrupt it."""

import importlib
import os
import sys
from contextlib import suppress
from functools import lru_cache

MAX_GROWTH = 150 * 2**20
"""A list that doubles can reach four times this before it is noticed, which is still below 1 GB."""
MALLINFO_FIELDS = 10
UORDBLKS = 7
"""The field of C's ``struct mallinfo`` that has the bytes in use."""
BYTES_PER_OBJECT = 100


def size() -> int:
    """Return the bytes that this process has. On macOS and Windows, that is a rough estimate."""
    if sys.platform == "emscripten":
        return _size_in_browser()
    with suppress(OSError), open("/proc/self/statm", "rb", buffering=0) as file:
        return int(file.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")
    return sys.getallocatedblocks() * BYTES_PER_OBJECT


def _size_in_browser() -> int:
    """The heap never shrinks, so once it is large, take the time to count the part in use."""
    heap = int(importlib.import_module("pyodide_js")._module._sbrk(0)) % 2**32
    return heap if heap < MAX_GROWTH else _part_in_use(heap)


@lru_cache(maxsize=1)
def _part_in_use(_heap: int) -> int:
    """This visits every object, so it is repeated only if the heap grows or the code stalls."""
    runtime = importlib.import_module("pyodide_js")._module
    info = runtime._malloc(4 * MALLINFO_FIELDS)
    runtime._mallinfo(info)
    used = int(runtime.HEAPU32[info // 4 + UORDBLKS])
    runtime._free(info)
    return used


class Allowance:
    """The memory that one story or one answer may add to the process."""

    def __init__(self) -> None:
        _part_in_use.cache_clear()
        self._start = size()
        self._modules = len(sys.modules)

    def is_exceeded(self, is_stalled: bool) -> bool:
        if is_stalled:
            _part_in_use.cache_clear()
        current = size()
        if len(sys.modules) != self._modules:  # a large library is not a loop
            self._modules = len(sys.modules)
            self._start = current
        return current > self._start + MAX_GROWTH
