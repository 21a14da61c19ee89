"""Run several controller manager replicas with leader election in one cluster.

>>> replicas = Replicas(Cluster(controllers=()), 3)
>>> replicas.cluster.run_for(30)
>>> replicas.leaders()
['kcm-1']
>>> replicas.kill("kcm-1")
>>> replicas.cluster.run_for(30)
>>> len(replicas.leaders())
1
"""

import random
from collections.abc import Mapping
from dataclasses import dataclass

from kcm_lite.api.coordination import Lease
from kcm_lite.client.leaderelection import check_durations, new_identity
from kcm_lite.manager.command import answer
from kcm_lite.manager.config import CompletedConfig
from kcm_lite.manager.leading import Manager, start, terminate
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.faults.process import Process
from kcm_lite.sim.input.durations import START
from kcm_lite.trace import ApiWrite, Note
from kcm_lite.util.values import plain_arguments, reject_nan

SOURCE = "manager"
MAIN_LEASE = "kube-controller-manager"


@plain_arguments
def manager_config(
    *flags: str,
    lease_duration: float = 15.0,
    renew_deadline: float = 10.0,
    retry_period: float = 2.0,
) -> CompletedConfig:
    """Return a config with these leader election durations (in seconds) and no HTTPS server.

    Args:
        flags: Additional command-line flags.

    Raises:
        ValueError: The durations are inconsistent.
    """
    check_durations(lease_duration, renew_deadline, retry_period)
    parsed = answer(
        [
            "--secure-port=0",
            f"--leader-elect-lease-duration={lease_duration}s",
            f"--leader-elect-renew-deadline={renew_deadline}s",
            f"--leader-elect-retry-period={retry_period}s",
            *flags,
        ],
        now=START,
    )
    if parsed.config is None:
        raise ValueError("these flags do not run a manager")
    return parsed.config


@dataclass
class Span:
    """A period in which a manager acted as the leader. Time spent frozen is excluded.

    Attributes:
        end: The end time, or None if the manager is still leading.
        why: The reason that the period ended.
    """

    replica: str
    lease: str
    start: float
    end: float | None = None
    why: str = ""


@dataclass(frozen=True)
class Change:
    """A lease update, with its time, holder and number of leader transitions."""

    t: float
    holder: str
    transitions: int


class Replicas:
    """A group of controller manager replicas that compete for a lease.

    Args:
        cluster: The cluster. Disable its own controllers with ``controllers=()``.
        count: The number of replicas, which are named kcm-1, kcm-2 and so on.
        config: The config shared by all replicas.
        ahead: Wall clock offsets in seconds, by replica name.
        rate: Clock speeds relative to true time, by replica name.
        seed: The random seed for identities and jitter.

    Attributes:
        spans: The leadership periods, ordered by start time.
        ended: Exit times, by replica name.
        processes, managers: The most recent process and manager, by replica name.
    """

    @plain_arguments
    def __init__(
        self,
        cluster: Cluster,
        count: int = 3,
        *,
        config: CompletedConfig | None = None,
        ahead: Mapping[str, float] | None = None,
        rate: Mapping[str, float] | None = None,
        seed: int = 0,
    ) -> None:
        self.cluster, self.seed = cluster, seed
        self.config = config or manager_config()
        self.ahead, self.rate = dict(ahead or {}), dict(rate or {})
        reject_nan(self.ahead, "ahead.")
        reject_nan(self.rate, "rate.")
        self.spans: list[Span] = []
        self.ended: dict[str, float] = {}
        self.processes: dict[str, Process] = {}
        self.managers: dict[str, Manager] = {}
        self._frozen: dict[str, list[str]] = {}  # the leases that each replica held when frozen
        self._runs = 0
        cluster.ensure_namespace(
            self.config.config.component.generic.leader_election.resource_namespace
        )
        for number in range(1, count + 1):
            self.start(f"kcm-{number}")

    # ---- actions

    def start(self, name: str) -> None:
        """Start or restart a manager, with a new leader election identity."""
        old = self.processes.get(name)
        if old is not None and old.alive:
            raise ValueError(f"{name} is already running")
        self._runs += 1
        self.ended.pop(name, None)
        cluster = self.cluster
        process = Process(
            cluster.clock,
            cluster.transport,
            name,
            ahead=self.ahead.get(name, 0.0),
            rate=self.rate.get(name, 1.0),
        )
        rng = random.Random(f"{self.seed}/{self._runs}/{name}")
        manager = Manager(
            self.config,
            process.transport,
            process.clock,
            new_identity(name, rng),
            rng,
            cluster.trace,
            on_leading=lambda lease: self._on_leading(name, lease),
            on_exit=lambda code, why: self._exit(process, f"exit {code}: {why}"),
        )
        self.processes[name], self.managers[name] = process, manager
        self._note(name, "started")
        start(manager)

    def kill(self, name: str) -> None:
        """Kill a manager immediately, as SIGKILL, a crash or a node failure would."""
        self._end(self._alive(name), "killed")

    def terminate(self, name: str) -> None:
        """Shut down a manager gracefully, as SIGTERM would."""
        self._alive(name)
        self._note(name, "received SIGTERM")
        terminate(self.managers[name])

    def freeze(self, name: str) -> None:
        """Suspend a manager until `thaw` is called."""
        process = self._alive(name)
        if process.frozen:
            raise ValueError(f"{name} is already frozen")
        process.freeze()
        self._frozen[name] = [s.lease for s in self.spans if s.replica == name and s.end is None]
        self._close(name, "frozen")
        self._note(name, "frozen")

    def thaw(self, name: str) -> None:
        """Resume a frozen manager."""
        process = self._alive(name)
        if not process.frozen:
            raise ValueError(f"{name} is not frozen")
        self._note(name, "resumed")
        for lease in self._frozen.pop(name):
            self.spans.append(Span(name, lease, self.cluster.now))
        process.freeze(False)

    def cut(self, name: str) -> None:
        """Disconnect a manager from the API server until `heal` is called."""
        self._alive(name).cut_off_network()
        self._note(name, "cut off from the API server")

    def heal(self, name: str) -> None:
        """Reconnect a manager and deliver the messages that were in flight."""
        self._note(name, "connected again")
        self._alive(name).cut_off_network(False)

    def _alive(self, name: str) -> Process:
        process = self.processes.get(name)
        if process is None or not process.alive:
            raise ValueError(
                f"manager {name} is not running; running managers: {', '.join(self.running())}"
            )
        return process

    # ---- callbacks

    def _on_leading(self, name: str, lease: str) -> None:
        self.spans.append(Span(name, lease, self.cluster.now))
        self._note(name, f"became leader ({lease})")

    def _exit(self, process: Process, why: str) -> None:
        if process.alive:
            self._end(process, why)

    def _end(self, process: Process, why: str) -> None:
        self._close(process.name, why)
        self.ended[process.name] = self.cluster.now
        self._note(process.name, why)
        process.kill()

    def _close(self, name: str, why: str) -> None:
        for span in self.spans:
            if span.replica == name and span.end is None:
                span.end, span.why = self.cluster.now, why

    def _note(self, name: str, text: str) -> None:
        self.cluster.trace.write(Note(self.cluster.now, SOURCE, f"{name}: {text}"))

    # ---- queries

    def running(self) -> list[str]:
        """Return the names of the running managers."""
        return [name for name, process in self.processes.items() if process.alive]

    def leaders(self, lease: str = MAIN_LEASE) -> list[str]:
        """Return the managers that are acting as leader. More than one indicates split brain."""
        return [s.replica for s in self.spans if s.lease == lease and s.end is None]

    def changes(self, lease: str = MAIN_LEASE) -> list[Change]:
        """Return every update to a lease."""
        found = []
        for write in self.cluster.trace.of(ApiWrite, resource="leases", name=lease):
            if write.code < 300 and isinstance(write.new, Lease):
                spec = write.new.spec
                holder = (spec.holder_identity or "").partition("_")[0]
                found.append(Change(write.t, holder, spec.lease_transitions or 0))
        return found

    def _times(self, lease: str) -> list[tuple[float, float]]:
        now, spans = self.cluster.now, (s for s in self.spans if s.lease == lease)
        return sorted((s.start, now if s.end is None else s.end) for s in spans)

    def overlaps(self, lease: str = MAIN_LEASE) -> list[tuple[float, float]]:
        """Return the (start, end) intervals in which two managers both acted as leader."""
        out, last = [], float("-inf")
        for begin, end in self._times(lease):
            if begin < min(last, end):
                out.append((begin, min(last, end)))
            last = max(last, end)
        return out

    def gaps(self, lease: str = MAIN_LEASE) -> list[tuple[float, float]]:
        """Return the (start, end) intervals with no active leader after the first election."""
        now, spans = self.cluster.now, self._times(lease)
        out, last = [], float("inf")
        for begin, end in spans:
            if begin > last:
                out.append((last, begin))
            last = max(last, end) if last != float("inf") else end
        return [*out, (last, now)] if spans and last < now else out
