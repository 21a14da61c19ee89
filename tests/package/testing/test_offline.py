"""The sockets that a simulation allows. `../sim/sandbox/test_blocking_calls.py` has the others."""

import bdb
import logging
import socket
import sys
from contextlib import closing
from logging.handlers import SysLogHandler

import pytest

from kcm_lite.sim import Sandbox


def in_a_manager(function, *arguments):
    async def main(connection):
        function(*arguments)

    with closing(Sandbox()) as sandbox:
        sandbox.call(main)


@pytest.fixture
def server():
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind(("127.0.0.1", 0))
        server.settimeout(30)
        yield server


def test_a_logging_handler_can_send(server):
    with closing(SysLogHandler(server.getsockname())) as handler:
        in_a_manager(handler.handle, logging.makeLogRecord({"msg": "synced"}))
    assert b"synced" in server.recv(100)


def test_a_debugger_can_send_but_not_the_program_that_it_runs(server):
    send = (server.sendto, b"x", server.getsockname())
    debugger, trace = bdb.Bdb(), sys.gettrace()
    debugger.trace_dispatch = lambda *_: None
    try:
        in_a_manager(debugger.runcall, *send)
        with pytest.raises(NotImplementedError, match="with a fake"):
            debugger.runcall(in_a_manager, *send)
    finally:
        sys.settrace(trace)


def test_a_manager_can_look_up_its_own_host():
    in_a_manager(sys.audit, "socket.gethostbyname", socket.gethostname())
