"""One run of an operator: a new cluster, in which faults affect only that operator."""

import logging
from asyncio import Task
from collections.abc import Awaitable, Callable, Mapping
from contextlib import AbstractContextManager, ExitStack, nullcontext
from contextvars import Context, copy_context
from copy import copy
from functools import partial
from typing import Any

from kcm_lite.apiserver.transport import Latency
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.faults.process import ManagerProcess
from kcm_lite.sim.manifests.kinds import controllers_named
from kcm_lite.sim.sandbox import Sandbox
from kcm_lite.testing.faultsearch.outside import Fake, attach
from kcm_lite.testing.faultsearch.timers import PROCESS, Timers
from kcm_lite.testing.faultsearch.wire import OperatorWire


class Run:
    """A cluster and an operator that can crash and restart. Subclasses supply both.

    Attributes:
        starts: How often the operator has been started.
        fakes: The outside services.
        timers: The operator's timers. Those of a command are not visible.
        restarts_itself: Whether a crashed operator restarts even while a step advances time.
    """

    def __init__(self, cluster: Cluster, latency: Latency, cleanup: ExitStack) -> None:
        self.cluster, self.starts = cluster, 0
        self.fakes: list[Fake] = []
        self.timers, self.restarts_itself = Timers(cluster.clock), False
        # The built-in controllers keep the old transport, so injected faults do not reach them.
        cluster.transport = self.wire = OperatorWire(cluster, latency, self._crash_and_restart)
        cleanup.callback(cluster.close)

    def start(self) -> None:
        """Start a new process of the operator."""
        self.starts += 1
        self.wire.process, self.wire.watched = self.starts, set()

    def crash(self) -> None:
        """Stop the operator immediately. Its requests that are still in flight are lost."""
        self.wire.process = None

    def _crash_and_restart(self) -> None:
        def restart() -> None:
            if self.wire.process is None:
                self.start()

        self.crash()
        if self.restarts_itself:
            self.cluster.clock.call_later(1.0, restart, context=Context())

    def calling_webhooks(self, wait: Callable[[str, float], None]) -> AbstractContextManager[Any]:
        """Pass direct writes to webhooks. ``wait`` gets each failed call and the seconds so far."""
        return nullcontext()

    def failed_webhook_calls(self) -> int:
        """Return how many calls have failed for the writes of the operator and the controllers."""
        return 0

    def tick(self) -> float:
        """Let a short time pass, and return its length in seconds."""
        raise NotImplementedError

    def exit_reason(self) -> str:
        """Describe why the operator is not running, or return an empty string if it is."""
        raise NotImplementedError

    def output(self) -> str:
        """Return what the operator has printed, if the run captures it."""
        return ""


class VirtualRun(Run):
    """A registered controller or an ``async`` main function, in virtual time."""

    def __init__(
        self,
        operator: str | Callable[..., Awaitable[object]],
        cleanup: ExitStack,
        outside: Mapping[str, object],
        **options: Any,
    ) -> None:
        # The fakes are restored last, because the operator may call them while it is cancelled.
        restore = cleanup.enter_context(ExitStack())
        controllers = options.pop("controllers")
        cluster: Cluster
        if isinstance(operator, str):
            own = controllers_named([operator])
            others = [name for name in controllers_named(controllers) if name not in own]
            cluster = Cluster(controllers=others, detail=False, **options)
            super().__init__(cluster, cluster.transport.latency, cleanup)
            builder = copy(cluster)
            builder.controllers = own
            cluster.manager = ManagerProcess(self.wire, cluster.trace, builder.build_manager)
            self._start: Callable[[], object] = cluster.manager.start
        else:
            chosen = {} if controllers is None else {"controllers": controllers}
            cluster = Sandbox(detail=False, **chosen, **options)
            super().__init__(cluster, cluster.transport.latency, cleanup)
            cluster.manager.wire = self.wire
            self._start = partial(cluster.start, operator)
        self.fakes = attach(outside, self.wire, restore)
        self._survive_failed_calls(restore)

    def _survive_failed_calls(self, cleanup: ExitStack) -> None:
        """After a failed write or call, let the operator log errors, or exit once."""

        def task_ended(task: Task[Any]) -> None:
            is_excused = self.wire.failed_call and PROCESS.get() == 1
            if task.cancelled() or not (task.exception() and is_excused):
                raise_its_error(task)
            elif self.wire.process == 1:
                self._crash_and_restart()

        def drop_traceback(record: logging.LogRecord) -> bool:
            if self.wire.failed_call:
                record.exc_info = None
            return True

        raise_its_error = self.cluster.clock._died
        vars(self.cluster.clock)["_died"] = task_ended
        # A sandbox's own filter raises each error that is logged with a traceback.
        logger = logging.getLogger("controller-manager")
        logger.filters.insert(0, drop_traceback)
        cleanup.callback(logger.removeFilter, drop_traceback)

    def start(self) -> None:
        """Start the operator with empty caches and work queues."""
        super().start()
        context = copy_context()
        context.run(PROCESS.set, self.starts)
        context.run(self._start)

    def crash(self) -> None:
        """Cancel the operator's tasks, timers and watches."""
        super().crash()
        self.cluster.manager.kill()

    def tick(self) -> float:
        """Run the cluster for a second."""
        self.cluster.run_for(1.0)
        return 1.0

    def exit_reason(self) -> str:
        """Report that the main function has returned. An exception propagates from `tick`."""
        return "" if self.cluster.manager.alive else "the operator's function returned"

    def output(self) -> str:
        """Return the distinct failures that a function has logged."""
        log = self.cluster.log if isinstance(self.cluster, Sandbox) else []
        return "\n".join(dict.fromkeys(text for *_, text in log if "failed" in text))
