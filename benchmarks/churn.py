"""Measure the memory of ``kcm-lite serve`` under steady churn.

    python -m benchmarks.churn [--updates 24000] [--replacements 6000]

One server has a 10 kB ConfigMap that is updated repeatedly. Another has five Deployments of three
pods, which are replaced one at a time, a simulated minute apart.

Requires Linux.
"""

import argparse
import json
import mmap
from collections.abc import Callable
from http.client import HTTPSConnection
from pathlib import Path
from typing import Any

from kcm_lite.testing.served import served
from tests.fidelity.apiserver.client import Client
from tests.support.manifests import config_map, deployment

MAPS = "/api/v1/namespaces/default/configmaps"
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
SAMPLES = 6

type Send = Callable[[str, str, Any], None]


def update(send: Send, number: int) -> None:
    """Create or update the ConfigMap."""
    body = config_map(value=str(number).ljust(10_000, "x"))
    send(*(("PUT", f"{MAPS}/a") if number else ("POST", MAPS)), body)


def replace(send: Send, number: int) -> None:
    """Create a Deployment, and delete the oldest if there are more than five."""
    send("POST", DEPLOYMENTS, deployment(3, f"web-{number}"))
    if number >= 5:
        send("DELETE", f"{DEPLOYMENTS}/web-{number - 5}", {})
    send("POST", "/kcm-lite/advance", {"seconds": 60})


def measure(step: Callable[[Send, int], None], count: int) -> None:
    """Repeat a step on a new server, and print its resident memory at even intervals."""
    with served() as cluster:
        client = Client(cluster.kubeconfig)
        connection = HTTPSConnection(client._address, context=client._context)
        headers = {"Authorization": f"Bearer {client._token}", "Content-Type": "application/json"}

        def send(method: str, path: str, body: Any) -> None:
            connection.request(method, path, json.dumps(body), headers)
            response = connection.getresponse()
            text = response.read()
            assert response.status < 300, text

        for number in range(count + 1):
            if number % max(1, count // SAMPLES) == 0:
                pages = int(Path(f"/proc/{cluster.process.pid}/statm").read_text().split()[1])
                print(f"{step.__name__:8} {number:7,}  {pages * mmap.PAGESIZE >> 20} MB")
            step(send, number)


def main() -> None:
    """Run both workloads."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--updates", type=int, default=24_000, help="number of ConfigMap updates")
    parser.add_argument("--replacements", type=int, default=6000, help="number of Deployments")
    args = parser.parse_args()
    measure(update, args.updates)
    measure(replace, args.replacements)


if __name__ == "__main__":
    main()
