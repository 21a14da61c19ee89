"""Blocking functions run in virtual time, and sockets are rejected with a remedy."""

import asyncio
import socket
import time
from contextlib import closing
from urllib.request import ProxyHandler, build_opener

import aiohttp
import pytest

from kcm_lite.clock import VirtualClock
from kcm_lite.sim import Sandbox


@pytest.fixture
def sandbox():
    with closing(Sandbox()) as sandbox:
        yield sandbox


def test_calls_finish_in_order_however_long_they_take(sandbox):
    def work(seconds):
        time.sleep(seconds)
        finished.append(seconds)
        return asyncio.run(asyncio.sleep(0, sandbox.now))  # as the wrapper of an async SDK does

    async def main(connection):
        return await asyncio.gather(*(asyncio.to_thread(work, s) for s in (0.02, 0)))

    finished = []
    assert sandbox.call(main) == [0.01, 0.01]
    assert finished == [0.02, 0]


def test_an_error_reaches_the_caller(sandbox):
    async def main(connection):
        with pytest.raises(ValueError, match="ten"):
            await asyncio.to_thread(int, "ten")

    sandbox.call(main)


def test_a_killed_manager_makes_no_call(sandbox):
    calls = []
    sandbox.start(lambda connection: asyncio.to_thread(calls.append, 1)).run_for(0.005)
    sandbox.manager.kill()
    sandbox.run_for(1)
    assert calls == []


def test_a_function_cannot_wait_for_the_loop(sandbox):
    with pytest.raises(NotImplementedError, match="return its result"):
        sandbox.call(lambda _: asyncio.to_thread(sandbox.clock.call_soon_threadsafe, print))


async def with_aiohttp(host, port):
    async with aiohttp.ClientSession() as session:
        await session.get(f"http://{host}:{port}")


async def in_a_thread(host, port):
    await asyncio.to_thread(build_opener(ProxyHandler({})).open, f"http://{host}:{port}", timeout=1)


async def directly(host, port):
    with socket.socket() as client:
        client.connect((host, port))


@pytest.mark.parametrize("host", ["127.0.0.1", "localhost"])
@pytest.mark.parametrize("connect", [asyncio.open_connection, with_aiohttp, in_a_thread, directly])
def test_a_socket_is_rejected_only_in_the_simulation(sandbox, connect, host):
    with socket.create_server(("127.0.0.1", 0)) as server:
        with pytest.raises(NotImplementedError, match=f"socket for .*{host}.* with a fake"):
            sandbox.call(lambda connection: connect(host, server.getsockname()[1]))
        socket.create_connection(server.getsockname()).close()


def test_the_thread_of_a_registered_controller_has_no_network_either():
    with (
        socket.create_server(("127.0.0.1", 0)) as server,
        pytest.raises(NotImplementedError, match="with a fake"),
    ):
        VirtualClock().run(in_a_thread(*server.getsockname()))
