"""The ``kcm-lite controller-manager`` command.

The upstream flags select and configure the controllers. Additional flags select the cluster.
"""

import shutil
import sys
import textwrap
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any, Protocol

from kcm_lite.api.codec.yaml import ManifestError
from kcm_lite.api.errors import StatusError
from kcm_lite.api.kinds.catalog import LATEST
from kcm_lite.cli.logs import log_to_stderr
from kcm_lite.cli.report import report
from kcm_lite.cli.terminal import print_error, print_line
from kcm_lite.manager.command import answer
from kcm_lite.manager.config import CompletedConfig
from kcm_lite.manager.featuregates import text_of
from kcm_lite.manager.flags import FlagError, flags_of
from kcm_lite.manager.govalues import BOOL, STRING
from kcm_lite.manager.options import NAME
from kcm_lite.manager.settings import Group, Setting
from kcm_lite.manager.validation import InvalidOptions, Problem
from kcm_lite.sim.input.check import BadInput
from kcm_lite.sim.input.durations import parse_duration
from kcm_lite.sim.kubectl import CommandError
from kcm_lite.sim.manager.cluster import ManagedCluster, ManagerExit
from kcm_lite.sim.manager.realtime import live
from kcm_lite.sim.scenario.evidence.outcomes import scenario_outcomes
from kcm_lite.sim.scenario.parse import Scenario
from kcm_lite.sim.scenario.run import Run, play
from kcm_lite.sim.snapshots.restore import location_of
from kcm_lite.trace import Note
from kcm_lite.util.escaping import escape_lines
from kcm_lite.util.extras import install_hint
from kcm_lite.whatif.inputs.questions import Options
from kcm_lite.whatif.inputs.reading import read_input

USAGE = """\
The Kubernetes controller manager runs the control loops that move a cluster's
current state towards the desired state. This command runs them in a simulated
cluster, in virtual time, or against a real API server. FILE contains manifests
or a scenario, as for "kcm-lite simulate".

Usage:
  kcm-lite controller-manager [flags] --cluster FILE [--until TIME] [--all]
  kcm-lite controller-manager [flags] --cluster FILE --real-time [--until TIME]
                              [--token TOKEN]
  kcm-lite controller-manager [flags] --kubeconfig KUBECONFIG [--until TIME]

With --kubeconfig or --master, this command replaces kube-controller-manager in
a test cluster. It runs most controllers of Kubernetes with the behavior of
the server's version, and logs failures to standard error. It waits for the
lease after a restart or as a second replica, but exits with status 1 if a
manager other than kcm-lite is renewing the lease.

When running in real time, the manager serves /healthz, /metrics, /configz and
/debug over HTTPS until it receives SIGINT or SIGTERM. All endpoints except
/healthz require the bearer token or, on a real API server, RBAC permission. In
every mode, the manager uses leader election by default, and exits with status
1 if it loses its lease.

All kube-controller-manager flags are accepted, and are described below as they
work in Kubernetes. Flags for controllers and features that kcm-lite does not
implement have no effect. On a real API server, a warning at startup names them.
"""


class OwnFlags(Group):
    """The flags that upstream does not have."""

    cluster = Setting(
        STRING, "cluster", "", "Path to the manifests or the scenario to run in a simulated cluster"
    )
    until = Setting(
        STRING,
        "until",
        "",
        "How long to run, such as 90s or 5m. In simulated time, the default is the same as for "
        "kcm-lite simulate. In real time, the default is to run until interrupted",
    )
    all = Setting(
        BOOL,
        "all",
        False,
        "Print the full report without truncation, and list the controllers that were skipped. "
        "This flag cannot be used with --real-time or a real API server",
    )
    real_time = Setting(
        BOOL,
        "real-time",
        False,
        "Run the simulated cluster in real time, and serve /healthz, /metrics, /configz and "
        "/debug over HTTPS",
    )
    token = Setting(
        STRING,
        "token",
        "",
        "Bearer token that grants access to all HTTPS endpoints. "
        "By default, a random token is generated and printed. This flag requires --real-time or "
        "a real API server",
    )


def own_flag_help() -> dict[str, str]:
    """Return the description of each flag in `OwnFlags`, for the help and the reference page."""
    placeholders = {"cluster": " FILE", "until": " TIME", "token": " TOKEN"}
    return {
        f"--{name}{placeholders.get(name, '')}": flag.setting.help
        for name, flag in flags_of(OwnFlags()).items()
    }


def _usage(columns: int) -> list[str]:
    """Return the part of the help that precedes the upstream flags, in the same layout."""
    lines = [*USAGE.splitlines(), "", "Flags specific to kcm-lite:", ""]
    for flag, text in own_flag_help().items():
        if columns > 24:
            wrapped = textwrap.wrap(text, columns - 16, break_on_hyphens=False)
            lines += [f"      {flag}", *(" " * 16 + line for line in wrapped)]
        else:
            lines.append(f"      {flag:17}{text}")
    return lines


class Remote(Protocol):
    """Runs a controller manager against the API server in its config."""

    def __call__(
        self,
        completed: CompletedConfig,
        *,
        say: Callable[[str], None],
        token: str,
        seconds: float | None,
    ) -> tuple[int, str]:
        """Return the exit code and the reason for exiting."""


class Refused(Exception):
    """The command failed.

    Attributes:
        lines: Error messages, each of which identifies a flag or file and its problem.
    """

    def __init__(self, *lines: object) -> None:
        super().__init__("\n".join(map(str, lines)))
        self.lines = lines


def command(
    words: Sequence[str],
    *,
    columns: int,
    now: datetime,
    say: Callable[[str], None] = lambda line: None,
    remote: Remote | None = None,
) -> tuple[list[str], bool]:
    """Parse the arguments and run the controller manager.

    Args:
        words: The arguments after ``controller-manager``.
        columns: The terminal width, or 0 if unknown.
        now: The start of the validity period for generated certificates.
        say: Prints a line immediately, while the manager is running.
        remote: Runs the manager against a real API server. None disables that mode.

    Returns:
        The lines to print, and whether all of the scenario's assertions passed.

    Raises:
        Refused: The input is invalid, or the manager exited with an error.
    """
    own, completed = OwnFlags(), None
    try:
        parsed = answer(words, now=now, columns=columns, usage=_usage(columns), more=flags_of(own))
        if (completed := parsed.config) is None:
            return list(parsed.lines), True
        if remote is not None and completed.config.client.host and not own.cluster:
            if own.all:
                raise Refused("--all: no report is printed for a real cluster; remove --all")
            seconds = _until(own)
            with _logging(completed):
                status = remote(completed, say=say, token=own.token, seconds=seconds)
            return _ended(*status), True
        # Reject flags that would have no effect.
        if own.real_time and own.all:
            raise Refused("--all: no report is printed with --real-time; remove --all")
        if own.token and not own.real_time:
            raise Refused("--token: the HTTPS server runs only in real time; add --real-time")
        scenario = _scenario(own)
        if own.real_time:
            with _logging(completed):
                status = live(completed, scenario, say=say, token=own.token, endless=not own.until)
            return _ended(*status), True
        # In simulated time, the report shows the failures, so the log is optional.
        with _logging(completed) if completed.config._given_flags.get("v") else nullcontext():
            done, why = manage(completed, scenario)
    except FlagError as error:
        raise Refused(f"{error} ({error.hint})" if error.hint else error) from None
    except InvalidOptions as error:
        raise Refused(*(_with_flag_value(p, completed) for p in error.problems)) from None
    except (BadInput, CommandError, StatusError) as error:
        raise Refused(f"{location_of(error) or f'--cluster={own.cluster}'}: {error}") from None
    lines = report(done, every_line=own.all)
    done.cluster.close()
    if own.all:
        lines = [*skipped(done), *lines]
    if why:
        for line in lines:
            say(line)
        raise Refused(why)
    return lines, done.ok


def _logging(completed: CompletedConfig) -> AbstractContextManager[None]:
    given = completed.config._given_flags
    return log_to_stderr(given.get("v", 0), given.get("logging-format", "text"))


def _ended(code: int, why: str) -> list[str]:
    """Return the manager's exit message, or raise `Refused` if it failed."""
    if code:
        raise Refused(why)
    return [why] if why else []


def _until(own: OwnFlags) -> float | None:
    """Parse ``--until``; return None if it is not set."""
    try:
        return parse_duration(own.until) if own.until else None
    except ValueError as error:
        raise Refused(f"--until={own.until}: {error}") from None


def _with_flag_value(problem: Problem, completed: CompletedConfig | None) -> Problem:
    """Add the flag's value to a problem that was found after the config was completed."""
    flags = {} if completed is None else flags_of(completed.config.component)
    value = flags[problem.flag].value if problem.flag in flags else ""
    return problem if problem.value else replace(problem, value=str(value))


def _scenario(own: OwnFlags) -> Scenario:
    """Load the scenario specified by ``--cluster``."""
    if not own.cluster:
        text = "use --cluster for a simulated cluster, or --kubeconfig for a real one"
        raise Refused(f"--cluster is missing: {text}")
    until = _until(own)
    try:
        scenario = read_input(Options((own.cluster,), until=until))
    except BadInput as error:
        raise Refused(*(f"--cluster: {line}" for line in error.lines())) from None
    except OSError as error:
        raise Refused(f"--cluster={error.filename}: {error.strerror}") from None
    except ManifestError as error:
        raise Refused(f"--cluster: {error}") from None
    if scenario.release != LATEST:
        text = "remove this key and use --emulated-version and --feature-gates instead"
        raise Refused(f"--cluster: {own.cluster}: release: got {scenario.release}; {text}")
    return scenario


def manage(completed: CompletedConfig, scenario: Scenario) -> tuple[Run, str]:
    """Run a scenario in a new cluster with a full controller manager.

    Args:
        completed: The manager's config. Its release and rate limits override the scenario's.
        scenario: The cluster, actions and assertions.

    Returns:
        The run, and the reason if the manager exited early (otherwise an empty string).

    Raises:
        InvalidOptions: A controller cannot be built. The cluster is unchanged.
        StatusError: The API server rejected one of the scenario's objects.
    """
    client, why = completed.config.client, ""
    release = text_of(completed.config.feature_gates.release)
    qps = max(client.qps, 0.0)  # upstream disables the limit with a negative value; we use 0
    scenario = replace(scenario, qps=qps, burst=client.burst, release=release)
    cluster = ManagedCluster(completed, scenario)
    try:
        play(cluster, scenario)
    except ManagerExit as error:
        why, scenario = str(error), replace(scenario, until=cluster.now)
    return Run(scenario, cluster, scenario_outcomes(cluster, scenario)), why


def skipped(run: Run) -> list[str]:
    """Return the controllers that the manager did not build, with the reasons."""
    notes = run.cluster.trace.of(Note, source=NAME)
    reasons = {name: reason for note in notes for name, reason in note.data.items()}
    return [f"{name}: {reason}" for name, reason in reasons.items()]


def main(words: list[str]) -> int:
    """Run the controller manager, and return the exit code."""
    columns = shutil.get_terminal_size().columns if sys.stdout.isatty() else 0
    try:
        now = datetime.now(UTC)
        lines, ok = command(words, columns=columns, now=now, say=print_line, remote=_remote)
    except Refused as error:
        return print_error(*map(str, error.lines), code=1)
    for line in lines:
        print(escape_lines(line))
    return 0 if ok else 1


def _remote(completed: CompletedConfig, **more: Any) -> tuple[int, str]:
    """Run the controller manager against a real API server (requires the remote extra)."""
    try:
        from kcm_lite.remote.manager.run import run_manager
    except ImportError as error:
        text = f"a real API server needs {error.name}; {install_hint('remote')}"
        raise InvalidOptions([Problem(text)]) from None
    return run_manager(completed, **more)
