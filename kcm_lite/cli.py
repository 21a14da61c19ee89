"""The command ``kcm-lite``.

Exit codes: 0 all went well, 1 an expectation did not hold, 2 the input is wrong.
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
from typing import TYPE_CHECKING, Any

from kcm_lite import __version__
from kcm_lite._extras import install_hint
from kcm_lite.serve.options import add_options
from kcm_lite.sim.command import arguments
from kcm_lite.sim.command._escape import EscapingFormatter, EscapingParser, escape
from kcm_lite.sim.command.texts import EPILOG, START

if TYPE_CHECKING:  # it takes time to import
    from kcm_lite.manager.config import CompletedConfig
    from kcm_lite.sim.command import reading


def main(argv: Sequence[str] | None = None) -> int:
    """Run the command and return its exit code."""
    words = list(sys.argv[1:] if argv is None else argv) or ["--help"]
    if isinstance(sys.stdout, TextIOWrapper) and sys.stdout.errors in ("strict", "surrogateescape"):
        sys.stdout.reconfigure(errors="replace")  # a title may have what its encoding lacks
    managing = words[:1] == ["controller-manager"]  # its flags are Go's, not argparse's
    if logging.lastResort is not None:
        logging.lastResort.setFormatter(EscapingFormatter())
    try:
        args = None if managing else parser().parse_args(words)
        code: int = _controller_manager(words[1:]) if args is None else args.run(args)
        if sys.stdout is not None:  # it is None if the caller closed it
            sys.stdout.flush()
        return code
    except BrokenPipeError:  # whoever read our output has had enough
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
    """Let what is still to be printed go nowhere, so that Python ends without a complaint."""
    os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())


def parser() -> argparse.ArgumentParser:
    """Return the parser of the command line."""
    top = EscapingParser(
        prog="kcm-lite",
        description="Kubernetes' controller manager, rebuilt in Python and run in virtual time.",
        epilog=START,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    top.add_argument("--version", action="version", version=f"kcm-lite {__version__}")
    commands = top.add_subparsers(title="commands", metavar="COMMAND", required=True)
    commands.add_parser(
        "controller-manager", help="run kube-controller-manager, with its flags", add_help=False
    )
    add_options(
        serving := commands.add_parser(
            "serve",
            help="serve a simulated cluster to kubectl, helm and operators",
            description="Serve a simulated cluster with its controllers behind the Kubernetes API, "
            "on this machine only.",
        )
    )
    serving.set_defaults(run=_serve)
    sim = commands.add_parser(
        "simulate",
        help="run manifests or a scenario in a simulated cluster",
        description="Put manifests into a simulated cluster, or run a scenario, and print what "
        "happens, second by second, and how it ends.",
        epilog=EPILOG,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    ready = commands.add_parser(
        "examples",
        help="list the examples, or write them into a folder",
        description="List the examples that come with kcm-lite. Each can be run by its name: "
        "kcm-lite simulate example:web",
    )
    ready.set_defaults(run=_examples)
    _add(ready, "--write", "FOLDER", "write them into a folder, to change them")
    sim.set_defaults(run=_simulate)
    sim.add_argument(
        "paths",
        nargs="+",
        metavar="FILE|DIR|-",
        help="manifests (YAML or JSON, several documents, List kinds), or one scenario; "
        "example:NAME is one that comes with kcm-lite",
    )
    _add(sim, "--scenario", "FILE", "a scenario to go with the manifests")
    _add(
        sim,
        "--until",
        "TIME",
        "how long to simulate: 90, 90s, 5m, 1h30m, 2d (default: as the scenario says; 60s; with "
        "a question or a Job until nothing is left to happen, an hour at most unless the times in "
        "question are longer)",
        arguments.duration,
    )
    _add(sim, "--seed", "N", "of the random numbers (default 0)", arguments.number)
    _add(sim, "--nodes", "N", "how many nodes (default 3)", arguments.node_count)
    rules = "by whose rules: 1.22, or another since 1.20 (default: the latest)"
    _add(sim, "--release", "X.Y", rules, arguments.release)
    rate = "requests a second of each controller; 0: no limit (default 20, as upstream)"
    _add(sim, "--qps", "N", rate, arguments.rate)
    _add(sim, "--burst", "N", "requests at once (default 30)", arguments.burst)
    _add(
        sim,
        "--explain",
        "KIND/NAME",
        "also tell why things happened to this object",
        arguments.reference,
    )
    sim.add_argument("--all", action="store_true", help="print every line, however many")
    _add(
        sim,
        "--json",
        "FILE",
        "also write timeline, objects, outcomes as JSON; - is standard output, "
        "and the report then goes to standard error; only an earlier report is overwritten",
    )
    _add(sim, "--html", "FILE", "also write one page with plots; - likewise")
    group = sim.add_argument_group("nodes (manifests of Nodes describe them in full)")
    _add(group, "--node-cpu", "N", "CPUs of each node (default 64)", arguments.amount)
    _add(
        group, "--node-memory", "SIZE", "memory of each node: 8Gi (default 256Gi)", arguments.amount
    )
    _add(
        group,
        "--node-pods",
        "N",
        "pods that each node takes (default: any number)",
        arguments.amount,
    )
    several = "a label of each node; of several values the nodes get one in turn; again for another"
    labels = "KEY=VALUE[,VALUE...]"
    _add(group, "--node-label", labels, several, arguments.label, action="append", default=[])
    group = sim.add_argument_group("questions about one workload of plain manifests")
    _add(group, "--target", "KIND/NAME", "which one, if there are several: deployment/web")
    group.add_argument(
        "--set-image",
        action="append",
        default=[],
        metavar="[NAME=]IMAGE",
        help="give a container another image; again for another container",
    )
    group.add_argument(
        "--do",
        action="append",
        default=[],
        metavar="ACTION",
        help="any action or fault of a scenario, with its keys, at --at if it does not say when: "
        '"undo", "pause, at: 40", "nodeDeath, node: 1"; again for another',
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
    """Add an option with a value, and have argparse print what a converter says of a bad one."""

    def check(text: str) -> Any:
        try:
            return convert(text)
        except ValueError as error:
            raise argparse.ArgumentTypeError(str(error)) from None

    group.add_argument(flag, metavar=metavar, type=check, help=text, **more)


QUESTIONS: tuple[tuple[str, str, Callable[[str], Any], str], ...] = (
    ("--scale", "N", arguments.number, "ask for so many pods"),
    ("--at", "TIME", arguments.duration, "when --set-image, --scale and --do happen (default 30s)"),
    (
        "--fail-ready",
        "SHARE",
        arguments.share,
        "such a part of the pods, of the new template if there is one, never gets ready: 20%%",
    ),
    (
        "--start",
        "TIME|RANGE",
        arguments.span,
        "from having a node to running: 5s, or drawn for each pod: 5s..20s (default 1s)",
    ),
    ("--ready", "TIME|RANGE", arguments.span, "from running to ready (default 1s)"),
    (
        "--duration",
        "TIME|RANGE",
        arguments.span,
        "Job, CronJob: from running to the end (default 10s)",
    ),
    (
        "--exit-code",
        "N",
        arguments.exit_code,
        "Job, CronJob: of all pods, or of those that --fail (default 0, or 1 of those that fail)",
    ),
    (
        "--fail",
        "SHARE",
        arguments.share,
        "Job, CronJob: such a part of the pods exits with this code: 30%%",
    ),
)
"""Option, value, converter, help."""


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
    """Return what the words after ``kcm-lite simulate`` ask for."""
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
    """Run a manager against a real API server; that needs the remote extra."""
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
    """Return the function that writes the page; it needs the viz extra.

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
