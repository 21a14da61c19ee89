"""Run a client against a local HTTP server with one handler."""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

from aiohttp import web
from aiohttp.test_utils import TestServer

from kcm_lite.client.clientset import Client
from kcm_lite.client.kubeconfig import Access
from kcm_lite.clock import RealClock
from kcm_lite.remote.transport import HttpTransport

Handler = Callable[[web.Request], Awaitable[web.StreamResponse]]
Test = Callable[[Client], Awaitable[None]]


def against(
    handler: Handler, test: Test, accounts: dict[str, str] | None = None, **access: Any
) -> None:
    """Run a test against a server that has one handler for everything."""

    async def main() -> None:
        app = web.Application()
        app.router.add_route("*", "/{path:.*}", handler)
        async with TestServer(app, host="127.0.0.1") as server:
            address = str(server.make_url("")).rstrip("/")
            transport = HttpTransport(Access(address, **access), accounts)
            try:
                await test(Client(transport, RealClock(), agent="tester", qps=0))
            finally:
                await transport.close()

    asyncio.run(main())


def status(code: int, reason: str, message: str = "no", **details: Any) -> dict[str, Any]:
    return {
        "kind": "Status",
        "apiVersion": "v1",
        "code": code,
        "reason": reason,
        "message": message,
        "details": details,
    }
