"""Run a coroutine whose TLS connections may still be shutting down when it returns."""

import asyncio


def run_and_disconnect(coroutine):
    """Like `asyncio.run`, but abort the connections that are left.

    aiohttp drops the connection of a canceled watch from its pool, so closing the session does not
    close it. If the loop stopped before the end of its TLS shutdown, the socket would stay open,
    and its ResourceWarning would fail whichever test runs during the next garbage collection.
    """

    async def run():
        try:
            return await coroutine
        finally:
            for transport in list(asyncio.get_running_loop()._transports.values()):
                if not transport.is_closing():
                    transport.abort()

    return asyncio.run(run())
