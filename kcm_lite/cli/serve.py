"""The ``kcm-lite serve`` command."""

import argparse
import asyncio
import json
import os
import re
import sys
from collections.abc import Callable
from dataclasses import replace

from kcm_lite.api.codec.yaml import ManifestError
from kcm_lite.api.errors import StatusError
from kcm_lite.cli.arguments import COMPONENTS
from kcm_lite.cli.terminal import print_error, print_line
from kcm_lite.controllers.setup.builtin import ALL_BUILDS
from kcm_lite.manager.registry import (
    disabled_by_default,
    is_controller_enabled,
    known_names,
    new_controller_descriptors,
)
from kcm_lite.serve.kubeconfig import check_path
from kcm_lite.sim.engine.releases import api_note
from kcm_lite.sim.faults.plans import STARTUP_PLAN, read_plan
from kcm_lite.sim.input.check import BadInput, Problem, nearest
from kcm_lite.sim.kubectl import CommandError
from kcm_lite.sim.nodes.profile import Behaviour, Profile
from kcm_lite.sim.scenario.parse import VERSION, Scenario
from kcm_lite.sim.snapshots.restore import location_of
from kcm_lite.util.escaping import escape
from kcm_lite.util.extras import install_hint
from kcm_lite.util.files import DISK_FULL
from kcm_lite.whatif.inputs.overrides import JOBS_SUCCEED, ONE_OFF_PODS_SUCCEED
from kcm_lite.whatif.inputs.questions import Options
from kcm_lite.whatif.inputs.reading import read_input


def scenario_of(args: argparse.Namespace) -> Scenario:
    """Return the scenario that the command line describes.

    Job pods and one-off pods without a trivial command succeed after ten seconds,
    unless a scenario configures pod behavior.

    Raises:
        BadInput: A file is invalid.
        OSError: A file cannot be read.
    """
    nodes = 3 if args.nodes is None else args.nodes
    found = Scenario("default", nodes=nodes, seed=args.seed or 0)
    found = replace(found, release=args.release or found.release)
    if args.paths or args.scenario:
        options = Options(tuple(args.paths), args.scenario, seed=args.seed, nodes=args.nodes)
        found = read_input(replace(options, release=args.release))
    planned = read_plan(json.loads(os.getenv(STARTUP_PLAN, "[]")))
    found = replace(found, faults=(*found.faults, *planned))
    profile = found.profile
    written = args.scenario or found.id != "default"
    if written and profile != Profile(version=profile.version):
        return found
    # Clients compare a served cluster with a real one, where a pod without probes is ready as
    # soon as it runs.
    profile = Profile(
        default=Behaviour(implicit_probe=False),
        overrides=(JOBS_SUCCEED, ONE_OFF_PODS_SUCCEED, *profile.overrides),
        version=profile.version if written else VERSION,
    )
    return replace(found, profile=profile)


def controllers_of(text: str) -> list[str]:
    """Return the controllers that a ``--controllers`` value enables.

    Raises:
        BadInput: The value contains an unknown controller name.
    """
    names = known_names()
    entries = [names.canonical(entry.strip()) for entry in text.split(",")]
    unknown = [name for e in entries if (name := e.removeprefix("-")) not in {"*", *names.known}]
    if unknown:
        known = [*names.known, *names.aliases]
        texts = [f'unknown controller "{name}"{nearest(name, known)}' for name in unknown]
        raise BadInput([Problem("--controllers", text) for text in texts])
    off = disabled_by_default(new_controller_descriptors())
    return [name for name in ALL_BUILDS if is_controller_enabled(name, off, entries)]


def webhook_services_of(values: list[str]) -> dict[str, int]:
    """Return the local ports of the ``--webhook-service`` options, by ``namespace/name``.

    Raises:
        BadInput: A value is malformed.
    """
    ports = {}
    for value in values:
        match = re.fullmatch(r"([a-z0-9-]+/[a-z0-9-]+)=([0-9]{1,5})", value)
        if match is None or not 0 < int(match[2]) <= 65535:
            expected = "NAMESPACE/NAME=PORT, such as system/webhook=9443"
            raise BadInput([Problem("--webhook-service", f'got "{value}", expected {expected}')])
        ports[match[1]] = int(match[2])
    return ports


def serve(args: argparse.Namespace, say: Callable[[str], None]) -> None:
    """Serve a cluster until SIGINT or SIGTERM.

    Raises:
        BadInput: An option or input file is invalid.
    """
    try:
        import cryptography.x509  # noqa: F401 - otherwise not imported until the server starts

        from kcm_lite.serve.command import Settings, run
    except ImportError as error:
        text = f"serve needs {error.name}; {install_hint('serve')}"
        raise BadInput([Problem("", text)]) from None
    if args.controllers is None:
        args.controllers = "-*" if args.envtest else "*"
    if args.envtest:
        args.disable, args.nodes = COMPONENTS, args.nodes or 0
    try:
        if args.kubeconfig is not None:
            check_path(args.kubeconfig)
        scenario, controllers = scenario_of(args), controllers_of(args.controllers)
        for note in (*scenario.notes, *api_note(scenario.release)):
            sys.stderr.write(f"kcm-lite: {escape(note)}\n")
        settings = Settings(
            args.port, args.speed, args.kubeconfig, controllers, args.disable, args.skipped_checks
        )
        settings = replace(settings, _webhook_services=webhook_services_of(args.webhook_service))
        asyncio.run(run(scenario, settings, say))
    except OSError as error:
        if error.errno in DISK_FULL:  # the port is not at fault
            raise
        where = f"--port {args.port}" if args.port and error.filename is None else error.filename
        raise BadInput([Problem(str(where or "serve"), error.strerror or str(error))]) from None


def main(args: argparse.Namespace) -> int:
    """Serve a cluster, and return the exit code."""
    try:
        serve(args, print_line)
    except BadInput as error:
        return print_error(*error.lines())
    except (CommandError, ManifestError, StatusError) as error:
        return print_error(": ".join(filter(None, (location_of(error), str(error)))))
    return 0
