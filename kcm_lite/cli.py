"""The ``kcm-lite`` command.

It exits with status 0 on success, 1 if an assertion fails, and 2 if the input is invalid.
"""

from __future__ import annotations

import argparse
import logging
import os
import shutil
import sys
import warnings
from collections.abc import Callable, Sequence
from dataclasses import fields
from datetime import UTC, datetime
from io import TextIOWrapper
from pathlib import Path
from typing import TYPE_CHECKING, Any, NoReturn

from kcm_lite import __version__
from kcm_lite._extras import install_hint
from kcm_lite.serve.options import add_options
from kcm_lite.sim.command import arguments
from kcm_lite.sim.command._escape import EscapingFormatter, EscapingParser, escape
from kcm_lite.sim.command.texts import EPILOG, START

if TYPE_CHECKING:  # slow to import
    from kcm_lite.manager.config import CompletedConfig
    from kcm_lite.sim.command import reading

_PATHS = "FILE|DIR|-"


def main(argv: Sequence[str] | None = None) -> int:
    """Run the command and return its exit code."""
    words = list(sys.argv[1:] if argv is None else argv) or ["--help"]
    if isinstance(sys.stdout, TextIOWrapper) and sys.stdout.errors in ("strict", "surrogateescape"):
        sys.stdout.reconfigure(errors="replace")  # a title may not be encodable
    managing = words[:1] == ["controller-manager"]  # its flags are Go's, not argparse's
    if logging.lastResort is not None:
        logging.lastResort.setFormatter(EscapingFormatter())
    try:
        args = None if managing else parser().parse_args(words)
        code: int = _controller_manager(words[1:]) if args is None else args.run(args)
        if sys.stdout is not None:  # it is None if the caller closed it
            sys.stdout.flush()
        return code
    except BrokenPipeError:  # the reader closed the pipe, as head does
        _forget_output()
        return 0
    except OSError as error:
        if error.filename is not None:
            raise
        _forget_output()
        return _complain(f"standard output: {error.strerror}")
    except KeyboardInterrupt:
        # The run's tasks are abandoned midway, and Python would report each as it collects them.
        logging.disable()
        warnings.filterwarnings("ignore", "coroutine .* was never awaited", RuntimeWarning)
        sys.unraisablehook = lambda _: None
        return 130


def _forget_output() -> None:
    """Discard buffered output so that Python reports no flush error at exit."""
    os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())


class _Parser(EscapingParser):
    """An argument parser that explains what to pass when the input files are missing."""

    def error(self, message: str) -> NoReturn:
        if message.endswith(f"required: {_PATHS}"):
            message = (
                "no input was specified; pass a manifest or scenario file, a directory, or - for "
                'standard input. To try a built-in example, run "kcm-lite simulate example:web"'
            )
        super().error(message)


def parser() -> argparse.ArgumentParser:
    """Return the command-line parser."""
    top = _Parser(
        prog="kcm-lite",
        description="The Kubernetes controller manager, rebuilt in Python to run in virtual time.",
        epilog=START,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    top.add_argument("--version", action="version", version=f"kcm-lite {__version__}")
    commands = top.add_subparsers(title="commands", metavar="COMMAND", required=True)
    commands.add_parser(
        "controller-manager",
        help="run the controllers with kube-controller-manager's flags",
        add_help=False,
    )
    add_options(
        serving := commands.add_parser(
            "serve",
            help="serve a simulated cluster to kubectl, helm and operators",
            description="Serve the Kubernetes API of a simulated cluster, with its controllers "
            "running. The server listens only on localhost.",
        )
    )
    serving.set_defaults(run=_serve)
    sim = commands.add_parser(
        "simulate",
        help="run manifests or a scenario in a simulated cluster",
        description="Apply manifests to a simulated cluster, or run a scenario, and print the\n"
        "outcome of each workload, a timeline and the final state.",
        epilog=EPILOG,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    ready = commands.add_parser(
        "examples",
        help="list the built-in examples, or copy them to a directory",
        description="List the built-in examples. To run one, pass its name, e.g. kcm-lite simulate "
        "example:web",
    )
    ready.set_defaults(run=_examples)
    _add(ready, "--write", "DIR", "copy the examples to this directory so that you can edit them")
    sim.set_defaults(run=_simulate)
    sim.add_argument(
        "paths",
        nargs="+",
        metavar=_PATHS,
        help="YAML or JSON manifests (multi-document files and Lists are supported), or one "
        "scenario; use - for standard input and example:NAME for a built-in example",
    )
    _add(sim, "--scenario", "FILE", "scenario file to run against the manifests")
    _add(
        sim,
        "--until",
        "TIME",
        "how long to simulate, e.g. 90s, 5m, 1h30m or 2d; a plain number means seconds "
        "(default: the scenario's duration, or 60s). With a what-if option or a Job, the "
        "default is to run until the cluster is idle, for up to one simulated hour. That "
        "limit is extended if a setting such as --duration needs more time",
        arguments.duration,
    )
    _add(
        sim,
        "--seed",
        "N",
        "random seed; the same seed reproduces the same run (default: 0)",
        arguments.number,
    )
    _add(sim, "--nodes", "N", "number of nodes (default: 3)", arguments.node_count)
    rules = "Kubernetes version to emulate, 1.20 or later (default: the latest supported)"
    _add(sim, "--release", "X.Y", rules, arguments.release)
    rate = (
        "maximum API requests per second for each controller; 0 disables rate limiting "
        "(default: 20, as in Kubernetes). With a scenario, the default is 1000 unless the "
        "scenario sets its own limit"
    )
    _add(sim, "--qps", "N", rate, arguments.rate)
    _add(
        sim,
        "--burst",
        "N",
        "maximum burst of API requests for each controller (default: 30). With a scenario, the "
        "default is 1000 unless the scenario sets its own limit",
        arguments.burst,
    )
    _add(
        sim,
        "--explain",
        "KIND/NAME",
        "explain the controllers' decisions about this object, e.g. deployment/web",
        arguments.reference,
    )
    sim.add_argument("--all", action="store_true", help="print the full output without truncation")
    _add(
        sim,
        "--json",
        "FILE",
        "also write the timeline, objects and results to FILE as JSON; with -, write JSON "
        "to standard output and the text report to standard error. An existing file is "
        "overwritten only if it is a kcm-lite report",
    )
    _add(
        sim,
        "--html",
        "FILE",
        "also write an HTML report with plots to FILE; use - for standard output",
    )
    group = sim.add_argument_group("node options (for full control, provide Node manifests)")
    _add(group, "--node-cpu", "N", "allocatable CPUs per node (default: 64)", arguments.amount)
    _add(
        group,
        "--node-memory",
        "SIZE",
        "allocatable memory per node, e.g. 8Gi (default: 256Gi)",
        arguments.amount,
    )
    _add(
        group,
        "--node-pods",
        "N",
        "maximum number of pods per node (default: unlimited)",
        arguments.amount,
    )
    several = (
        "add a label to every node; multiple values are assigned round-robin, e.g. zone=a,b,c; "
        "can be repeated"
    )
    labels = "KEY=VALUE[,VALUE...]"
    _add(group, "--node-label", labels, several, arguments.label, action="append", default=[])
    group = sim.add_argument_group(
        "what-if options (apply to one workload; cannot be used with a scenario)"
    )
    _add(
        group,
        "--target",
        "KIND/NAME",
        "workload to act on if the manifests contain several, e.g. deployment/web",
    )
    group.add_argument(
        "--set-image",
        action="append",
        default=[],
        metavar="[NAME=]IMAGE",
        help="update a container's image, e.g. web=app:2; can be repeated for other containers",
    )
    group.add_argument(
        "--do",
        action="append",
        default=[],
        metavar="ACTION",
        help="run a scenario action or inject a fault, e.g. "
        '"undo", "pause, at: 40" or '
        '"nodeDeath, node: 1"; the time defaults to the value of --at; can be repeated',
    )
    for flag, metavar, convert, text in QUESTIONS:
        _add(group, flag, metavar, text, convert)
    return top


def _add(
    group: argparse._ActionsContainer,
    flag: str,
    metavar: str,
    text: str,
    convert: Callable[[str], Any] = str,
    **more: Any,
) -> None:
    """Add an option whose converter's error message is shown for invalid values."""

    def check(text: str) -> Any:
        try:
            return convert(text)
        except ValueError as error:
            raise argparse.ArgumentTypeError(str(error)) from None

    group.add_argument(flag, metavar=metavar, type=check, help=text, **more)


QUESTIONS: tuple[tuple[str, str, Callable[[str], Any], str], ...] = (
    ("--scale", "N", arguments.number, "scale the workload to N replicas"),
    (
        "--at",
        "TIME",
        arguments.duration,
        "simulated time at which to apply --set-image, --scale and --do (default: 30s)",
    ),
    (
        "--fail-ready",
        "PERCENT",
        arguments.share,
        "percentage of pods that never become ready, e.g. 20%%; with --set-image, only pods "
        "with the new image are affected",
    ),
    (
        "--start",
        "TIME|RANGE",
        arguments.span,
        "time a scheduled pod takes to start running, e.g. 5s, or 5s..20s for a random time "
        "per pod (default: 1s)",
    ),
    (
        "--ready",
        "TIME|RANGE",
        arguments.span,
        "time a running pod takes to become ready (default: 1s)",
    ),
    (
        "--duration",
        "TIME|RANGE",
        arguments.span,
        "how long each Job or CronJob pod runs before it exits (default: 10s)",
    ),
    (
        "--exit-code",
        "N",
        arguments.exit_code,
        "exit code of Job or CronJob pods; with --fail, applies only to the failing pods "
        "(default: 0, or 1 with --fail)",
    ),
    (
        "--fail",
        "PERCENT",
        arguments.share,
        "percentage of Job or CronJob pods that fail, e.g. 30%%",
    ),
)
"""The what-if options, as (flag, metavar, converter, help) tuples."""


def _examples(args: argparse.Namespace) -> int:
    from kcm_lite.sim.command import examples

    if args.write is None:
        for name in examples.names():
            print(f"{examples.PREFIX}{name:<12} {examples.summary(name)}")
        return 0
    try:
        written = examples.write(Path(args.write))
    except OSError as error:
        return _complain(f"--write: {error.filename}: {error.strerror}")
    _say("\n".join(map(str, written)))
    return 0


def options_of(args: argparse.Namespace) -> reading.Options:
    """Convert the parsed arguments of ``kcm-lite simulate`` to options."""
    from kcm_lite.sim.command.questions import Questions
    from kcm_lite.sim.command.reading import Options

    given = {k: tuple(v) if isinstance(v, list) else v for k, v in vars(args).items()}

    def part(kind: Any) -> dict[str, Any]:
        return {f.name: given[f.name] for f in fields(kind) if f.name in given}

    return Options(**part(Options), questions=Questions(**part(Questions)))


def _simulate(args: argparse.Namespace) -> int:
    from kcm_lite.api._patterns import PatternSkippedWarning
    from kcm_lite.api.yaml import ManifestError
    from kcm_lite.sim.command._outputs import check_outputs, write_outputs
    from kcm_lite.sim.command.look import look_of
    from kcm_lite.sim.command.reading import read_input
    from kcm_lite.sim.command.report import LONGEST, report
    from kcm_lite.sim.command.simulate import simulate
    from kcm_lite.sim.input.check import BadInput
    from kcm_lite.sim.report.explain import in_short

    options = options_of(args)
    try:
        targets = check_outputs(args.json, args.html)
        page = _page_writer() if args.html is not None else None
        # The report has a note about skipped patterns.
        with warnings.catch_warnings(action="ignore", category=PatternSkippedWarning):
            run = simulate(read_input(options))
    except BadInput as error:
        return _complain(*error.lines())
    except ManifestError as error:
        return _complain(str(error))
    except OSError as error:
        return _complain(f"{error.filename}: {error.strerror}")
    out = sys.stderr if "-" in targets.values() else sys.stdout
    look = look_of(out, os.environ)
    print("\n".join(report(run, every_line=args.all, look=look)), file=out)
    if args.explain is not None:
        ref, namespace = args.explain
        told = run.cluster.explain(ref, namespace=namespace)
        if told.home and not namespace:
            told = run.cluster.explain(ref, namespace=told.home)
        lines = str(told).splitlines() if args.all else in_short(told, LONGEST)
        print("", *(part for line in lines for part in look.wrapped(line, 12)), sep="\n", file=out)
    try:
        write_outputs(run, targets, page)
    except OSError as error:
        if error.filename is None:  # standard output, which main handles
            raise
        return _complain(f"{error.filename}: {error.strerror}")
    return 0 if run.ok else 1


def _serve(args: argparse.Namespace) -> int:
    from kcm_lite.api.errors import StatusError
    from kcm_lite.api.yaml import ManifestError
    from kcm_lite.serve.options import serve
    from kcm_lite.sim.input.check import BadInput

    try:
        serve(args, _say)
    except BadInput as error:
        return _complain(*error.lines())
    except (ManifestError, StatusError) as error:
        return _complain(str(error))
    return 0


def _controller_manager(words: list[str]) -> int:
    from kcm_lite.sim.command.controllermanager import Refused, command

    columns = shutil.get_terminal_size().columns if sys.stdout.isatty() else 0
    try:
        now = datetime.now(UTC)
        lines, ok = command(words, columns=columns, now=now, say=_say, remote=_remote)
    except Refused as error:
        return _complain(*map(str, error.lines), code=1)
    for line in lines:
        print(escape(line))
    return 0 if ok else 1


def _remote(completed: CompletedConfig, **more: Any) -> tuple[int, str]:
    """Run the controller manager against a real API server (requires the remote extra)."""
    from kcm_lite.manager.validation import InvalidOptions, Problem

    try:
        from kcm_lite.remote.manager import run_manager
    except ImportError as error:
        text = f"a real API server needs the remote extra ({error.name}): {install_hint('remote')}"
        raise InvalidOptions([Problem(text)]) from None
    return run_manager(completed, **more)


def _say(line: str) -> None:
    print(escape(line), flush=True)


def _page_writer() -> Callable[..., str]:
    """Return the function that renders the HTML report (requires the viz extra).

    Raises:
        BadInput: The extra is not installed.
    """
    from kcm_lite.sim.input.check import BadInput, Problem

    try:
        from kcm_lite.viz.report import page
    except ImportError as error:
        text = f"--html needs the viz extra ({error.name}): {install_hint('viz')}"
        raise BadInput([Problem("", text)]) from None
    return page


def _complain(*lines: str, code: int = 2) -> int:
    for line in lines:
        print(f"kcm-lite: {escape(line)}", file=sys.stderr)
    return code


if __name__ == "__main__":
    sys.exit(main())
