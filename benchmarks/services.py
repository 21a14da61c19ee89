"""Measure how the CPU time of ``simulate`` grows with the number of Deployments and Services.

    python benchmarks/services.py [--sizes 100 1000] [--repeat 3] [--json FILE]

Each run reads the manifests, simulates them and prints the report. All objects share one namespace
and one of their two labels, as in a Helm release. Each row compares a size with the first one. The
exit status is 1 if the CPU time per Deployment grows by more than a fifth.
"""

import io
import json
import resource
import time
from collections.abc import Iterator
from contextlib import redirect_stdout
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import yaml
from companions import CONTAINER, PDB, PORTS, SERVICE, averaged
from runs import apart, finish, parser

MAX_GROWTH = 1.2


def manifests(count: int, kinds: tuple[str, ...]) -> Iterator[dict[str, Any]]:
    """Yield Deployments of two replicas, each with its own object of each of the given kinds."""
    for number in range(count):
        name = f"app-{number}"
        labels = {"app.kubernetes.io/instance": "shop", "app.kubernetes.io/name": name}
        selector = {"matchLabels": labels}
        container = CONTAINER | {"image": f"{name}:1"}
        template = {"metadata": {"labels": labels}, "spec": {"containers": [container]}}
        specs = {
            "Deployment": ("apps/v1", {"replicas": 2, "selector": selector, "template": template}),
            SERVICE: ("v1", {"selector": labels, "ports": PORTS}),
            PDB: ("policy/v1", {"selector": selector, "maxUnavailable": 1}),
        }
        for kind in ("Deployment", *kinds):
            version, spec = specs[kind]
            meta = {"name": name, "labels": labels}
            yield {"apiVersion": version, "kind": kind, "metadata": meta, "spec": spec}


def simulated(count: int, kinds: tuple[str, ...]) -> dict[str, Any]:
    """Run the command, and report its CPU time."""
    from kcm_lite.cli import main

    def run(count: int) -> float:
        documents = json.loads(
            json.dumps([*manifests(count, kinds)])
        )  # so that YAML has no aliases
        with TemporaryDirectory() as folder, redirect_stdout(io.StringIO()) as report:
            path = Path(folder, "all.yaml")
            path.write_text(yaml.safe_dump_all(documents), encoding="utf-8")
            started = time.process_time()
            status = main(["simulate", str(path), "--fail-on", "any"])
            cpu = time.process_time() - started
        assert status == 0, report.getvalue()
        return cpu

    run(2)  # one-time costs would make the ratios look better
    cpu = run(count)
    megabytes = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024
    return {"deployments": count, "kinds": kinds, "cpu": cpu, "megabytes": megabytes}


def main() -> int:
    """Measure and print the table."""
    args = parser(__doc__, [100, 1_000]).parse_args()
    runs: list[dict[str, Any]] = []
    missed = False
    print(f"{'each with':<14} {'Deployments':>11} {'cpu s':>6} {'ratio':>6} {'target':>6}")
    for kinds in (SERVICE,), (SERVICE, PDB):
        # Alternate the sizes, so that a change in the machine's speed affects all of them.
        rounds = [[apart(simulated, n, kinds) for n in args.sizes] for _ in range(args.repeat)]
        results = [averaged(same_size) for same_size in zip(*rounds, strict=True)]
        for size, run in zip(args.sizes, results, strict=True):
            run["ratio"] = ratio = run["cpu"] / results[0]["cpu"]
            target = MAX_GROWTH * size / args.sizes[0]
            missed |= ratio > target
            name = " + ".join(kinds).replace(PDB, "PDB")
            print(f"{name:<14} {size:>11,} {run['cpu']:>6.2f} {ratio:>6.1f} {target:>6.1f}")
        runs += results
    return finish(args.json, runs, "deployments", {}) or int(missed)


if __name__ == "__main__":
    raise SystemExit(main())
