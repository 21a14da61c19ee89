"""Generate ``kcm_lite/apiserver/auth/default_roles.json`` from a new Kubernetes cluster.

The cluster needs kube-apiserver with RBAC, and the ClusterRole aggregation controller, which fills
in ``admin``, ``edit`` and ``view``. The tool only reads from the cluster, with kubectl.
"""

import argparse
import json
import subprocess
import sys
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from kcm_lite.apiserver.auth import bootstrap
from kcm_lite.apiserver.auth.rbac import KINDS

TARGET = Path(bootstrap.__file__).with_name("default_roles.json")


def table(objects: Iterable[Mapping[str, Any]]) -> dict[str, dict[str, Any]]:
    """Return each object's own labels and fields, by ``kind/namespace/name``."""
    rows = {}
    for obj in objects:
        meta = obj["metadata"]
        labels = {k: v for k, v in meta["labels"].items() if k not in bootstrap.LABELS}
        fields = {k: v for k, v in obj.items() if k not in ("apiVersion", "kind", "metadata")}
        reference = f"{obj['kind']}/{meta.get('namespace', '')}/{meta['name']}"
        rows[reference] = {k: v for k, v in {"labels": labels, **fields}.items() if v}
    return dict(sorted(rows.items()))


def main(arguments: list[str]) -> int:
    """Write the file, with one object per line."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kubeconfig", type=Path, help="path to the cluster's kubeconfig")
    kubeconfig = parser.parse_args(arguments).kubeconfig
    selector = ",".join(f"{key}={value}" for key, value in bootstrap.LABELS.items())
    command = ["kubectl", f"--kubeconfig={kubeconfig}", "get", ",".join(KINDS), "-A", "-ojson"]
    rows = table(json.loads(subprocess.check_output([*command, "-l", selector]))["items"])
    if "rules" not in rows.get("ClusterRole//admin", {}):
        parser.error("the admin ClusterRole has no rules; run kube-controller-manager first")
    lines = (f'"{key}":{json.dumps(row, separators=(",", ":"))}' for key, row in rows.items())
    TARGET.write_text("{\n" + ",\n".join(lines) + "\n}\n", "utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
