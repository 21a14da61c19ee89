"""A bug in a controller that runs in real time: the process says so and ends."""

import subprocess
import sys

PROGRAM = """
import asyncio, sys
from kcm_lite.api.coordination import Lease
from kcm_lite.apiserver.server import APIServer
from kcm_lite.apiserver.transport import InMemoryTransport
from kcm_lite.client.clientset import Client
from kcm_lite.client.leaderelection import (
    LeaderCallbacks, LeaderElectionConfig, new_leader_elector, run,
)
from kcm_lite.client.resourcelock import LeaseLock
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import RealClock
from kcm_lite.reconcile.worker import start_workers

servers, attempts = [], []

async def main():
    clock, manager = RealClock(), asyncio.current_task()
    servers.append(APIServer(clock))
    queue = RateLimitingQueue(clock=clock)

    async def sync(key):
        if key == "default/bad":
            attempts.append(key)
            if len(attempts) == 3:
                manager.cancel()
            raise ERROR

    async def lead():
        start_workers(queue, sync, 2, clock=clock, controller="web")
        queue.add("default/good")
        queue.add("default/bad")
        await asyncio.sleep(60)

    client = Client(InMemoryTransport(servers[0], clock), clock, agent="me", qps=0)
    lock = LeaseLock(client, clock, "default", "lock", identity="me")
    config = LeaderElectionConfig(lock, LeaderCallbacks(lead, lambda: None), release_on_cancel=True)
    await run(new_leader_elector(config, clock))

try:
    asyncio.run(main())
except asyncio.CancelledError:
    print("went on")
finally:
    print("held by", repr(servers[0].get(Lease, "default", "lock").spec.holder_identity))
"""


def outcome(error: str) -> tuple[int, str, str]:
    program = PROGRAM.replace("ERROR", error)
    done = subprocess.run(
        [sys.executable, "-c", program], capture_output=True, text=True, timeout=120
    )
    return done.returncode, done.stdout.strip(), done.stderr


def test_a_bug_in_a_sync_ends_the_process_and_keeps_the_lease() -> None:
    code, said, log = outcome('KeyError("spec")')
    assert (code, said) == (2, "held by 'me'"), log
    assert "worker 'web/worker-" in log and "KeyError: 'spec'" in log
    assert "in the sync of 'default/bad' by web" in log
    assert "in sync" in log, "the traceback says where"


def test_an_error_is_tried_again_and_ends_nothing() -> None:
    code, said, log = outcome('ConnectionError("refused")')
    assert (code, said) == (0, "went on\nheld by ''")
    lines = log.splitlines()
    assert len(lines) > 1 and set(lines) == {"web: failed to sync default/bad: refused"}
