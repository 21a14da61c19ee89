"""Measure how idle watches affect a served cluster's memory, write latency and shutdown time.

    python benchmarks/watches.py [--watches 10000] [--seconds 70] [--json FILE]

The server and the client run in separate processes. No watch matches the writes: half are for
another kind, and half are for the same kind in another namespace. The writes continue for over a
minute, so the measurement includes a bookmark for every watch. Each watch needs a file descriptor
in both processes, so the system's hard limit can reduce their number. The table shows how many were
open.
"""

import argparse
import asyncio
import json
import resource
import signal
import statistics
import subprocess
import time
from pathlib import Path
from typing import Any

import aiohttp

from kcm_lite.api.core import ConfigMap
from kcm_lite.api.meta import ObjectMeta
from kcm_lite.client.clientset import Client
from kcm_lite.client.kubeconfig import read_access
from kcm_lite.clock import RealClock
from kcm_lite.manager.process import raise_connection_limits
from kcm_lite.remote.requests import Call
from kcm_lite.remote.transport import HttpTransport
from kcm_lite.testing.served import Served, served

PLACES = ("/api/v1/namespaces/quiet/secrets", "/api/v1/namespaces/quiet/configmaps")
QUERY = {"watch": "true", "allowWatchBookmarks": "true", "timeoutSeconds": "3600"}
FOREVER = aiohttp.ClientTimeout(total=None)
SPARE = 200  # files that are open for other reasons
AT_ONCE = 50


def megabytes(process: subprocess.Popen[str]) -> float:
    """Return a process's current resident memory in megabytes."""
    words = ["ps", "-o", "rss=", "-p", str(process.pid)]
    return int(subprocess.run(words, capture_output=True, text=True, check=True).stdout) / 1024


async def write(client: Client, seconds: float) -> dict[str, float]:
    """Write up to 20 times per second, and return the median and maximum latency in ms."""
    took, end = [], time.perf_counter() + seconds
    while (start := time.perf_counter()) < end:
        await client.patch(ConfigMap, "default", "a", {"data": {"at": str(start)}})
        took.append(1000 * (time.perf_counter() - start))
        await asyncio.sleep(0.05)
    return {"median": statistics.median(took), "longest": max(took)}


async def measure(cluster: Served, watches: int, seconds: float) -> list[dict[str, Any]]:
    """Measure latency and memory without and with watches, then time the server's shutdown."""
    transport = HttpTransport(read_access(cluster.kubeconfig))
    client = Client(transport, RealClock(), agent="user", qps=0)
    await client.create(ConfigMap(metadata=ObjectMeta(name="a", namespace="default")))
    rows = [{"watches": 0, **await write(client, 5), "MB": megabytes(cluster.process)}]
    few = asyncio.Semaphore(AT_ONCE)

    async def watch(number: int) -> aiohttp.ClientResponse:
        async with few:
            call = Call("GET", PLACES[number % 2], QUERY)
            return await transport.open(call, "idle", FOREVER)

    start = time.perf_counter()
    open_now = await asyncio.gather(*map(watch, range(watches)))
    opened = time.perf_counter() - start
    rows.append({"watches": watches, **await write(client, seconds), "opened": opened})
    rows[1]["MB"] = megabytes(cluster.process)
    assert not any(response.content.at_eof() for response in open_now), "watches have ended"
    start = time.perf_counter()
    cluster.process.send_signal(signal.SIGINT)
    rows[1]["code"] = await asyncio.to_thread(cluster.process.wait, 60)
    rows[1]["ended"] = time.perf_counter() - start
    await transport.close()
    return rows


def main() -> None:
    """Measure and print the table."""
    options = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    options.add_argument("--watches", type=int, default=10_000)
    options.add_argument("--seconds", type=float, default=70.0)
    options.add_argument("--json", metavar="FILE")
    args = options.parse_args()
    raise_connection_limits()  # here, too: files, and little memory for each connection
    room = resource.getrlimit(resource.RLIMIT_NOFILE)[0]
    with served() as cluster:
        rows = asyncio.run(measure(cluster, min(args.watches, room - SPARE), args.seconds))
    print(f"open files: {room:,} allowed\nwatches  median ms  longest ms  server MB")
    for row in rows:
        times = f"{row['median']:>10.1f} {row['longest']:>11.1f}"
        print(f"{row['watches']:>7,} {times} {row['MB']:>10.0f}")
    last = rows[-1]
    print(f"opened in {last['opened']:.1f} s; ended in {last['ended']:.1f} s, code {last['code']}")
    if args.json:
        Path(args.json).write_text(json.dumps(rows, indent=1) + "\n")


if __name__ == "__main__":
    main()
