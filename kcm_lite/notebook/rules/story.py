"""A sandbox in which a rule acts on the cluster, and states what it expects."""

import inspect
import logging
import sys
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import datetime
from functools import partial
from itertools import chain, repeat
from typing import Any

from kcm_lite.notebook.guard.lines import Line, running_lines
from kcm_lite.notebook.guard.watchdog import Endless
from kcm_lite.notebook.plots import Plot
from kcm_lite.notebook.rules.expected import Broken, Range, at_least, at_most
from kcm_lite.notebook.rules.objects import DEPLOYMENT, NEVER_READY, Json, image_of, rejected
from kcm_lite.notebook.rules.output import Output
from kcm_lite.notebook.rules.traffic import RecordingTransport, Sent, Traffic
from kcm_lite.notebook.stories import is_active
from kcm_lite.sim import Sandbox
from kcm_lite.trace import ApiWrite

type Run = Callable[..., Awaitable[object]]

NO_ELECTION = "--leader-elect=false"
FAST = NO_ELECTION, "--kube-api-qps=1000", "--kube-api-burst=1000"
MAX_STEPS = 200_000
"""The callbacks that the event loop may run in a story. None needs a tenth of this."""
ROUTINE_LOGGERS = {"log_write", "log_conditions", "log_backoff"}
"""Their lines would push the failures out of a report, which has the writes in its steps."""


class Exited(Exception):
    """The manager's main function has returned."""

    def __init__(self, lines: list[Line]) -> None:
        super().__init__("run has returned")
        self.lines = lines


class Start:
    """Starts the stories of one rule.

    Attributes:
        story: The latest one. Each story ends when the next one starts.
        output: What the manager has printed in them.
    """

    def __init__(self, run: Run, new_config: Callable[..., Any], output: Output) -> None:
        self.output = output
        self.run = run
        self.new_config = new_config
        self.story: Story | None = None

    def __call__(
        self,
        *manifests: Json,
        case: str = "",
        flags: Sequence[str] = FAST,
        pods: Mapping[int, Json] | None = None,
        **options: Any,
    ) -> Story:
        """Start the manager in a new cluster, and apply manifests at 0 s.

        A pod needs one second to start, five more to become ready, and three to stop. The image
        ``app:broken`` never becomes ready, and ``app:pending`` is never scheduled.

        Args:
            manifests: The initial objects.
            case: What sets this story apart from the rule's others.
            flags: The arguments for ``new_config``.
            pods: The behavior of the nth pod that is created, from 1.
            options: Other arguments of `Sandbox`. By default, there is no garbage collector.
        """
        self.close()
        config = self.new_config(*flags)
        overrides = [
            {"match": {"image": "app:broken"}, **NEVER_READY},
            {"match": {"image": "app:pending"}, "neverSchedule": True},
            *({"match": {"index": number}, **each} for number, each in (pods or {}).items()),
        ]
        profile = {"readyAfter": 5, "terminationGrace": 3, "overrides": overrides}
        options.setdefault("controllers", [])
        # Nothing here reads the heartbeats, which would be most of the work in a long story.
        self.story = Story(case, profile=profile, nodes=1, heartbeat="2h", detail=False, **options)
        self.story.start(self.story.supervise, self.run, config)
        if manifests:
            self.story.apply(manifests)
        return self.story

    def rejection(self, *flags: str) -> str | None:
        """Return the error with which ``new_config`` rejects some flags, if it does."""
        try:
            self.new_config(*flags)
        except Endless:
            raise
        except (Exception, SystemExit) as error:
            return str(error)
        return None

    def close(self) -> None:
        """End the latest story."""
        if self.story:
            self.story.close()
        self.story = None


class Story(Sandbox):
    """Pods are known by their numbers, in the order of their creation.

    Attributes:
        case: What sets this story apart from the rule's others.
        functions: The likely culprits, if this story narrows down those of its rule.
        messages: What the managers have logged, apart from their startup and routine work.
        may_exit: Whether a manager has a reason to exit.
        exits: The times at which managers have exited.
    """

    def __init__(self, case: str, **options: Any) -> None:
        super().__init__(**options)
        self.case = case
        self.functions: Sequence[str] = ()
        self.messages: dict[str, None] = {}
        self.may_exit = False
        self.exits: list[float] = []
        self.traffic = Traffic(self.transport)
        self.manager.ways.append(lambda: RecordingTransport(self.traffic, self.manager.lives + 1))
        # The clock's own limit starts again in each virtual second, so it misses a polling loop.
        steps = chain(repeat(None, MAX_STEPS), _find_busy_loop())
        vars(self.clock)["_allowance"] = lambda: steps
        self.clock._limit_steps = MAX_STEPS

    async def supervise(self, connection: Any, run: Run, config: Any) -> None:
        """Run a manager, and end the story if it exits without a reason."""
        connection.request = partial(self.traffic.noting_rejections, connection.request)
        main = run(connection, config)
        if not inspect.isawaitable(main):
            raise TypeError("run has returned nothing to await; define it with `async def`")
        frame = getattr(main, "cr_frame", None)
        try:
            await main
        except (Exception, SystemExit) as error:
            # A failure status is as good a way to exit as any.
            if not self.may_exit or isinstance(error, Endless):
                raise
        if connection.is_alive and not self.may_exit:
            raise Exited([Line(frame.f_code, frame.f_lineno)] if frame else [])
        self.exits.append(self.now)

    def _keep_message(self, identity: str, record: logging.LogRecord) -> None:
        super()._keep_message(identity, record)
        if record.funcName in ROUTINE_LOGGERS:
            return
        writes = (sent for sent in self.traffic.sent if sent.is_write and sent.resource != "leases")
        has_started = any(sent.request.agent == identity for sent in writes)
        if not record.exc_info and (has_started or record.levelno >= logging.WARNING):
            self.messages[record.getMessage()] = None

    def lift_limits(self) -> None:
        """Let the reader continue this run for as long as they like."""
        self.traffic.is_limited = False
        vars(self.clock).pop("_allowance", None)

    def close(self) -> None:
        """Stop the simulation. A manager that has failed raises its error again meanwhile."""
        self.lift_limits()
        tasks = list(self.clock._tasks)
        with suppress(Exception, SystemExit, BaseExceptionGroup):
            super().close()
        for task in tasks:
            if task.done() and not task.cancelled():
                task.exception()  # or else asyncio would log it

    def restart(self, downtime: float = 0) -> None:
        """Kill the manager, and start a new one."""
        self.manager.kill()
        self.manager.note("the manager is killed")
        self.run_for(downtime)
        self.manager.note("a new manager starts")
        self.manager.start()

    def patch_status(self, ref: str, **fields: Any) -> None:
        """Change a status, as a kubelet or another controller would."""
        resource, namespace, name = self.locate(ref)
        self.server.patch(resource.type, namespace, name, {"status": fields}, subresource="status")

    def reject_updates(self, resource: str, seconds: float) -> None:
        """Start an outage. A manager that modifies its cache does not repeat these writes."""
        for verb in "update", "patch":
            self.inject(rejected(verb, resource) | {"for": seconds})

    def roll_out(self, *images: str, seconds: float = 60) -> None:
        """Give the Deployment each image in turn, for some seconds."""
        for image in images:
            self.set_image(DEPLOYMENT, {"app": image})
            self.run_for(seconds)

    def run_while(self, is_waiting: Callable[[], object], timeout: float) -> None:
        """Advance time until a little after a condition has ended, or for ``timeout`` seconds."""
        start = self.now
        while is_waiting() and self.now < start + timeout:
            self.run_for(max(1, (self.now - start) // 10))

    def expect(self, subject: str, actual: object, expected: object) -> None:
        """End the story unless a value is as expected."""
        if actual != expected:
            raise Broken(subject, expected, actual)

    def expect_status(self, ref: str, **expected: object) -> None:
        """Check counters in a status. The API server omits zeros."""
        status = self.status(ref)
        actual = {name: status.get(name, 0) for name in expected}
        self.expect(f"the status of {ref}", actual, expected)

    def expect_created(self, expected: int | Range) -> None:
        """Check how many pods have been created, including those that are gone."""
        times = [write.t for write in self.creations()]
        most = expected.high if isinstance(expected, Range) else expected
        if len(times) > most:
            self.expect_always("pods created", self.running_total(times), at_most(most))
        self.expect("the number of pods created", len(times), expected)

    def expect_always(
        self,
        counted: str,
        history: list[tuple[float, float]],
        allowed: Range,
        since: float = 0,
    ) -> None:
        """Check a count from some time on, and plot it with its limit if it has crossed that."""
        low, high = allowed.low, allowed.high
        earlier = [count for time, count in history if time <= since]
        points = [(since, earlier[-1]), *(point for point in history if point[0] > since)]
        if violations := [point for point in points if not low <= point[1] <= high]:
            time, count = violations[0]
            limits = {f"minimum: {low:g}": low} if count < low else {f"maximum: {high:g}": high}
            plot = Plot.lines(
                {counted: points},
                f"At {time:.1f} s, the number of {counted} was {count:g} ({''.join(limits)}).",
                y=counted,
                limits=limits,
                marks=[(time, f"{count:g}")],
            )
            raise Broken(f"the number of {counted}", allowed, count, time, plot)

    def running_total(self, times: Sequence[float]) -> list[tuple[float, float]]:
        """Return how many of some moments have passed, in the format of `history`."""
        totals = {time: float(count) for count, time in enumerate(times, 1)}
        return list(({0.0: 0.0} | totals | {self.now: len(times)}).items())

    def sent(self, verb: str, resource: str) -> list[Sent]:
        """Return some of the managers' requests, including those that were rejected."""
        requests = self.traffic.sent
        return [each for each in requests if (each.request.verb, each.resource) == (verb, resource)]

    def writes(self, *resources: str, since: float = 0) -> list[Sent]:
        """Return the managers' write requests for some resources."""
        writes = (each for each in self.traffic.sent if each.is_write and each.time >= since)
        return [each for each in writes if each.resource in resources]

    def creations(self) -> list[ApiWrite]:
        """Return the write that has created each pod."""
        return [write for write in self.writes_to("pods") if write.old is None]

    def pod(self, number: int) -> str:
        """Return the reference to a pod."""
        self.expect_created(at_least(number))
        return f"pod/{self.creations()[number - 1].name}"

    def active_pods(self) -> list[str]:
        """Return the active pods, as in ``["pod 1", "pod 3"]``."""
        names = {pod["metadata"]["name"] for pod in self.read_all("pods") if is_active(pod)}
        writes = enumerate(self.creations(), 1)
        return [f"pod {number}" for number, write in writes if write.name in names]

    def expect_active(self, *numbers: int) -> None:
        """Check which pods are active."""
        self.expect("the active pods", self.active_pods(), [f"pod {number}" for number in numbers])

    def status(self, ref: str) -> Json:
        return dict(self.read(ref).get("status", {}))

    def conditions(self, ref: str) -> dict[str, Json]:
        """Return an object's conditions by type."""
        return {each["type"]: each for each in self.status(ref).get("conditions", [])}

    def true_conditions(self, ref: str) -> list[str]:
        conditions = self.status(ref).get("conditions", [])
        return sorted(each["type"] for each in conditions if each["status"] == "True")

    def seconds(self, timestamp: str | None) -> float | None:
        """Convert a timestamp to seconds since the start."""
        if not timestamp:
            return None
        return self.now - (self.clock.now() - datetime.fromisoformat(timestamp)).total_seconds()

    def events(self, ref: str, type: str) -> list[Json]:
        """Return the Events of a type that ``kubectl describe`` shows for an object."""
        obj = self.read(ref)
        reference = {name: obj["metadata"][name] for name in ("namespace", "name", "uid")}
        reference["kind"] = obj["kind"]
        events = (each for each in self.read_all("events") if each.get("type") == type)
        return [each for each in events if reference.items() <= each["involvedObject"].items()]

    def replica_sets(self) -> dict[str, Json]:
        """Return the ReplicaSets by their images."""
        found = sorted(self.read_all("replicasets"), key=image_of)
        images = [image_of(each) for each in found]
        self.expect("the images of the ReplicaSets", images, sorted(set(images)))
        return dict(zip(images, found, strict=True))

    def sizes(self) -> dict[str, int]:
        """Return the desired replicas of the ReplicaSets, by their images."""
        return {image: each["spec"]["replicas"] for image, each in self.replica_sets().items()}

    def expect_sizes(self, expected: Mapping[str, int | Range]) -> None:
        self.expect("the replicas of each image's ReplicaSet", self.sizes(), expected)


def _find_busy_loop() -> Iterator[None]:
    """Allow a few more steps to see which of the reader's lines they run, and end the story."""
    stacks: list[list[Line]] = [[]]
    tracer = sys.gettrace()  # a profiler such as cProfile could not be put back
    sys.settrace(lambda frame, *_: stacks.append(running_lines(frame)))
    try:
        yield from repeat(None, 20)
    finally:
        sys.settrace(tracer)
    raise Endless("is in a busy loop", max(stacks, key=len))
