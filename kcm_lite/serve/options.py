"""The command line of ``kcm-lite serve``."""

from __future__ import annotations

import argparse
import asyncio
import sys
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

import msgspec

from kcm_lite._extras import install_hint
from kcm_lite.sim.command._escape import escape

if TYPE_CHECKING:  # every command imports this module, and the simulator is slow to import
    from kcm_lite.sim.scenario.parse import Scenario

EXTRA = "kcm-lite serve needs the serve extra"

FASTEST = 1000.0


def add_options(command: argparse.ArgumentParser) -> None:
    """Add the ``serve`` options to an argument parser."""
    command.add_argument(
        "paths",
        nargs="*",
        metavar="FILE|DIR|-",
        help="manifests to apply at startup, or one scenario; use example:NAME for a built-in "
        "example (default: an empty cluster)",
    )
    add = command.add_argument
    add(
        "--scenario",
        metavar="FILE",
        help="scenario file with actions and faults to run; faults also affect connected "
        "clients, and the kubelet section controls pod behavior (default: Job pods succeed "
        "after 10s)",
    )
    add(
        "--port",
        metavar="N",
        type=_number(int, 0, 65535),
        default=0,
        help="port to listen on; the server binds to 127.0.0.1 (default: any free port)",
    )
    add(
        "--speed",
        metavar="N|max",
        type=_speed,
        default=1.0,
        help="simulated seconds per real second; max skips idle time and runs as fast as clients "
        "can keep up (default: 1)",
    )
    add(
        "--kubeconfig",
        metavar="FILE",
        type=Path,
        help="where to write the kubeconfig; an existing file is replaced only if kcm-lite serve "
        "wrote it (default: a temporary file)",
    )
    add(
        "--controllers",
        metavar="LIST",
        default="*",
        help="controllers to run, in kube-controller-manager syntax: '*,-deployment' disables "
        "one, and '-*' disables all so that you can run your own (default: all)",
    )
    add("--nodes", metavar="N", type=_nodes, help="number of nodes (default: 3)")
    add("--seed", metavar="N", type=_number(int, 0, 2**63), help="random seed (default: 0)")


def _number(read: Callable[[str], Any], least: float, most: float) -> Callable[[str], Any]:
    def number(text: str) -> Any:
        try:
            if least <= (found := read(text)) <= most:
                return found
        except ValueError:
            pass
        raise argparse.ArgumentTypeError(f'got "{text}", want a number from {least} to {most}')

    return number


def _nodes(text: str) -> int:
    from kcm_lite.sim.scenario.parse import MOST_NODES

    nodes: int = _number(int, 0, MOST_NODES)(text)
    return nodes


def _speed(text: str) -> float:
    if text == "max":
        return 0.0
    speed: float = _number(float, 0.01, FASTEST)(text)
    return speed


def scenario_of(args: argparse.Namespace) -> Scenario:
    """Return the scenario that the command line describes.

    Job pods succeed after ten seconds, unless a scenario configures pod behavior.

    Raises:
        BadInput: A file is invalid.
        OSError: A file cannot be read.
    """
    from kcm_lite.sim.command.reading import Options, read_input
    from kcm_lite.sim.nodes.profile import Profile, parse_profile
    from kcm_lite.sim.scenario.parse import DEFAULT, Scenario

    nodes = 3 if args.nodes is None else args.nodes
    found = Scenario("default", nodes=nodes, seed=args.seed or 0, qps=DEFAULT[0], burst=DEFAULT[1])
    if args.paths or args.scenario:
        options = Options(tuple(args.paths), args.scenario, seed=args.seed, nodes=args.nodes)
        found = read_input(options)
    written = args.scenario or found.id != "default"
    if written and found.profile != Profile():
        return found
    ending = parse_profile({"overrides": [{"match": {"owner": "Job"}, "exit": {"after": 10}}]})
    overrides = (*ending.overrides, *found.profile.overrides)
    return replace(found, profile=msgspec.structs.replace(found.profile, overrides=overrides))


def controllers_of(text: str) -> list[str]:
    """Return the controllers that a ``--controllers`` value enables.

    Raises:
        BadInput: The value contains an unknown controller name.
    """
    from kcm_lite.controllers.context import CONTROLLERS
    from kcm_lite.manager.registry import is_controller_enabled, known_names
    from kcm_lite.sim.input.check import BadInput, Problem, nearest

    names = known_names()
    entries = [names.canonical(entry.strip()) for entry in text.split(",")]
    unknown = [name for e in entries if (name := e.removeprefix("-")) not in {"*", *names.known}]
    if unknown:
        every = [*names.known, *names.aliases]
        problem = 'unknown controller "{}"{}'
        texts = [problem.format(name, nearest(name, every)) for name in unknown]
        raise BadInput([Problem("--controllers", text) for text in texts])
    return [name for name in CONTROLLERS if is_controller_enabled(name, (), entries)]


def serve(args: argparse.Namespace, say: Callable[[str], None]) -> None:
    """Serve a cluster until SIGINT or SIGTERM.

    Raises:
        BadInput: An option or input file is invalid.
    """
    from kcm_lite.serve._kubeconfigfile import check_path
    from kcm_lite.sim.input.check import BadInput, Problem

    try:
        import cryptography.x509  # noqa: F401 - otherwise not imported until the server starts

        from kcm_lite.serve.command import Settings, run
    except ImportError as error:
        raise BadInput([Problem("", f"{EXTRA} ({error.name}): {install_hint('serve')}")]) from None
    try:
        if args.kubeconfig is not None:
            check_path(args.kubeconfig)
        scenario, controllers = scenario_of(args), controllers_of(args.controllers)
        for note in scenario.notes:
            sys.stderr.write(f"kcm-lite: {escape(note)}\n")
        settings = Settings(args.port, args.speed, args.kubeconfig, controllers)
        asyncio.run(run(scenario, settings, say))
    except OSError as error:
        where = f"--port {args.port}" if args.port and error.filename is None else error.filename
        raise BadInput([Problem(str(where or "serve"), error.strerror or str(error))]) from None
