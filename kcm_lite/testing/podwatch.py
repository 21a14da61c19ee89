"""Watch the pods of a served or real cluster through the Kubernetes API during a test.

>>> with watch_pods(cluster.kubeconfig, "app=shop") as pods:                # doctest: +SKIP
...     pods.wait(ready=8)
...     old = pods.names
...     change_something()
...     pods.wait(ready=8, without=old)
>>> assert pods.lowest >= 6
"""

import asyncio
import threading
import time
from collections.abc import Collection, Iterator
from concurrent.futures import Future
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from kcm_lite.api.core import Pod
from kcm_lite.api.objects.conditions import is_ready
from kcm_lite.api.selectors import parse_selector
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import SharedInformerFactory
from kcm_lite.client.kubeconfig import read_access
from kcm_lite.clock import RealClock
from kcm_lite.reconcile.podutil import is_pod_active
from kcm_lite.remote.transport import HttpTransport
from kcm_lite.sim.input.notes import log_note
from kcm_lite.testing.podcounts import Count
from kcm_lite.util.values import plain_arguments

_NOTHING_MATCHED = "no pod has matched since the watch began; check its labels and its namespace"


class PodWatch:
    """The observed history of a set of pods.

    Attributes:
        counts: One entry for each change in the pod counts. ``available`` counts ready pods.
    """

    def __init__(self) -> None:
        self.counts: list[Count] = []
        self._pods: tuple[Pod, ...] = ()
        self._seen: set[str] = set()  # the names of all pods so far
        self._changed = threading.Condition()
        self._start, self._since = time.monotonic(), 0

    @property
    def lowest(self) -> int:
        """The minimum number of ready pods since `wait` first returned, or else since the start."""
        if not self._seen:
            log_note(f"PodWatch.lowest: {_NOTHING_MATCHED}")
        counts = self.counts[max(self._since - 1, 0) :]
        return min((count.available for count in counts), default=0)

    @property
    def names(self) -> frozenset[str]:
        """The names of the currently active pods."""
        return frozenset(pod.metadata.name for pod in self._pods)

    @plain_arguments
    def wait(self, *, ready: int, without: Collection[str] = (), seconds: float = 60.0) -> None:
        """Wait until the number of active pods equals ``ready`` and all of those pods are ready.

        Args:
            without: Names of pods that must no longer be active.
            seconds: How long to wait.

        Raises:
            TimeoutError: The wait timed out. The message gives the current pod counts.
        """
        without = [without] if isinstance(without, str) else without

        def done() -> bool:
            all_ready = len(self._pods) == ready == sum(map(is_ready, self._pods))
            return all_ready and self.names.isdisjoint(without)

        with self._changed:
            if not self._changed.wait_for(done, seconds):
                last = self.counts[-1] if self.counts else Count(0.0, 0, 0)
                text = f"{last.available} of {last.pods} pods ready, expected {ready}"
                hint = "" if self._seen else f"; {_NOTHING_MATCHED}"
                raise TimeoutError(f"{text} after {seconds:g} s{hint}")
            self._since = self._since or len(self.counts)
            if not self._seen:
                log_note(f"PodWatch.wait: {_NOTHING_MATCHED}")
            elif without and self._seen.isdisjoint(without):
                log_note("PodWatch.wait: no pod in without was ever seen; take them from names")

    def see(self, pods: tuple[Pod, ...]) -> None:
        """Record the current state of the pods."""
        with self._changed:
            self._seen.update(pod.metadata.name for pod in pods)
            self._pods = tuple(filter(is_pod_active, pods))
            elapsed = round(time.monotonic() - self._start, 3)
            now = Count(elapsed, len(self._pods), sum(map(is_ready, self._pods)))
            if not self.counts or self.counts[-1][1:] != now[1:]:
                self.counts.append(now)
            self._changed.notify_all()


@contextmanager
def watch_pods(kubeconfig: str | Path, labels: str, namespace: str = "") -> Iterator[PodWatch]:
    """Watch pods in a background thread until the ``with`` block exits.

    Args:
        kubeconfig: The path to the cluster's kubeconfig.
        labels: A label selector, such as ``app=shop``.
        namespace: Defaults to all namespaces.
    """
    selector, watch, access = parse_selector(labels), PodWatch(), read_access(kubeconfig)
    synced, stop = threading.Event(), Future[None]()

    async def follow() -> None:
        async with HttpTransport(access) as transport:
            client = Client(transport, RealClock(), qps=0)
            informers = SharedInformerFactory(client, client.clock)
            pods = informers.informer(Pod)

            def on_change(*_: Any) -> None:
                watch.see(tuple(pods.lister().list(namespace, selector)))

            pods.add_event_handler(on_change, on_change, on_change)
            informers.start()
            await informers.wait_for_cache_sync()
            synced.set()
            await asyncio.wrap_future(stop)
            informers.stop()

    def run() -> None:
        try:
            asyncio.run(follow())
        finally:
            synced.set()

    thread = threading.Thread(target=run, name="pod-watch", daemon=True)
    thread.start()
    synced.wait()
    try:
        yield watch
    finally:
        stop.set_result(None)
        thread.join()
