"""Cap a test's memory and CPU time, so that a broken limit fails the test and spares the host."""

import signal
import sys
from contextlib import contextmanager
from pathlib import Path

import pytest

MORE_BYTES = 500 * 10**6
CPU_SECONDS = 60


def _give_up(*_):
    pytest.fail(f"the test has not ended after {CPU_SECONDS} CPU seconds")


@contextmanager
def capped():
    if sys.platform != "linux":
        pytest.skip("needs a limit on the memory")
    import resource

    pages = int(Path("/proc/self/statm").read_text().split()[0])
    soft, hard = resource.getrlimit(resource.RLIMIT_AS)
    cap = pages * resource.getpagesize() + MORE_BYTES
    if soft != resource.RLIM_INFINITY:
        cap = min(cap, soft)
    handler = signal.signal(signal.SIGVTALRM, _give_up)
    signal.setitimer(signal.ITIMER_VIRTUAL, CPU_SECONDS)
    resource.setrlimit(resource.RLIMIT_AS, (cap, hard))
    try:
        yield
    finally:
        resource.setrlimit(resource.RLIMIT_AS, (soft, hard))
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)
        signal.signal(signal.SIGVTALRM, handler)
