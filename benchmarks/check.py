"""Measure the CPU time of a typical pull request check, including Python's startup.

    python benchmarks/check.py

The release has ten Deployments with Services and PDBs, a StatefulSet with one pod and a nightly
CronJob. Every image changes. The StatefulSet's gap needs a second simulation, of the old version.
The exit status is 1 if the fastest of three runs takes more than two seconds.

See book/reference/performance.md for results.
"""

import json
import resource
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from companions import PDB, SERVICE
from services import manifests

TARGET = 2.0


def release() -> str:
    """Return the old version's manifests, whose images have the tag 1."""
    *documents, database, front, _ = manifests(11, (SERVICE, PDB))
    database |= {"kind": "StatefulSet", "spec": database["spec"] | {"replicas": 1}}
    pod = {"restartPolicy": "Never", "containers": [{"name": "main", "image": "backup:1"}]}
    spec = {"schedule": "0 2 * * *", "jobTemplate": {"spec": {"template": {"spec": pod}}}}
    backup = {"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": "backup"}}
    return "\n---\n".join(map(json.dumps, [*documents, database, front, backup | {"spec": spec}]))


def cpu_seconds(*arguments: str) -> float:
    """Run the command, which must pass, and return its CPU time."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    command = [sys.executable, "-m", "kcm_lite", "simulate", *arguments]
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def main() -> int:
    """Measure and print the table."""
    missed = False
    with TemporaryDirectory() as folder:
        old, new = Path(folder, "old.yaml"), Path(folder, "new.yaml")
        old.write_text(release(), encoding="utf-8")
        new.write_text(release().replace(':1"', ':2"'), encoding="utf-8")
        for tool in ("kubectl", "helm"):
            arguments = str(old), "--apply", str(new), "--apply-with", tool
            cpu = min(cpu_seconds(*arguments) for _ in range(3))
            missed |= cpu > TARGET
            print(f"{tool:<8} {cpu:>5.2f} s")
    return int(missed)


if __name__ == "__main__":
    raise SystemExit(main())
