# Generated from the book's first part by tools/tangle.py; edit it there.
"""Answer the kubelet's probes on the address from a flag."""

import argparse
import sys
from collections.abc import Iterator, Sequence
from contextlib import AsyncExitStack, contextmanager
from typing import Any

from . import log
from .options import ConfigError


@contextmanager
def address_flag(
    name: str, paths: str, flags: Sequence[str]
) -> Iterator[tuple[str, list[str]]]:
    """Yield `--NAME-bind-address` and the other flags, and add it to their help."""
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    meaning = f"where to serve {paths}, such as :8080 (default: 0, which is off)"
    parser.add_argument(f"--{name}-bind-address", dest="address", help=meaning)
    options, others = parser.parse_known_args(flags, argparse.Namespace(address="0"))
    try:
        yield options.address, others
    finally:
        if "--help" in flags or "-h" in flags:
            _, _, entry = parser.format_help().partition("\n\n")  # after the usage
            sys.stdout.write(entry.partition("\n")[2])  # after the heading


async def listen(name: str, address: str, routes: Any, cleanup: AsyncExitStack) -> None:
    """Serve a list of aiohttp's routes until `cleanup` ends."""
    from aiohttp import web  # it takes memory, and a browser does not have it

    runner = web.AppRunner(web.Application(), access_log=None, shutdown_timeout=1)
    runner.app.add_routes(routes)
    await runner.setup()
    cleanup.push_async_callback(runner.cleanup)
    try:
        host, port = address.rsplit(":", 1)
        await web.TCPSite(runner, host.strip("[]") or None, int(port)).start()
    except (OSError, ValueError, OverflowError) as error:
        cause = error if isinstance(error, OSError) else "it is not HOST:PORT"
        problem = f"--{name}-bind-address: cannot listen on {address!r} ({cause})"
        remedy = "use a free address such as :8080, or 0"
        raise ConfigError(f"{problem}; {remedy}") from None
    log.info("Serving %s on port %d", routes[-1].path, runner.addresses[0][1])


async def serve_probes(address: str, cleanup: AsyncExitStack) -> None:
    """Any answer shows that the startup has succeeded, and the event loop is running."""
    from aiohttp import web

    async def answer(request: web.Request) -> web.Response:
        return web.Response(text="ok")

    routes = [web.get("/healthz", answer), web.get("/readyz", answer)]
    await listen("health-probe", address, routes, cleanup)
