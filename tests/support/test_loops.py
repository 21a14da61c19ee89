"""A connection that one test leaves open cannot fail a later test."""

import asyncio
import socket

from tests.support.loops import run_and_disconnect


def test_a_connection_that_is_left_open_is_closed():
    async def connect():
        await asyncio.get_running_loop().create_connection(asyncio.Protocol, sock=client)
        return "result"

    client, server = socket.socketpair()
    with client, server:
        assert run_and_disconnect(connect()) == "result"
        assert client.fileno() == -1
