"""Keep kubectl and other clients in the steps of a search away from the user's own cluster."""

import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from threading import Lock

_REASON = (
    "A step of assert_fault_tolerant has no kubeconfig. Use the Cluster that the step receives, "
    "as in lambda cluster: cluster.delete('widget/a')."
)

# All threads have one environment, so the first search changes it and the last one restores it.
_lock, _isolation = Lock(), ExitStack()
_searches = 0


@contextmanager
def isolated_steps() -> Iterator[None]:
    """Give this process a kubeconfig without a cluster until the block ends."""
    global _searches
    if sys.platform == "emscripten":  # a browser has no kubeconfig, and would download the modules
        yield
        return
    from kcm_lite.testing.isolation.environment import without_cluster

    with _lock:
        if not _searches:
            _isolation.enter_context(without_cluster(_REASON))
        _searches += 1
    try:
        yield
    finally:
        with _lock:
            _searches -= 1
            if not _searches:
                _isolation.close()
