"""Compare the CPU time and peak memory of kcm-lite and kube-controller-manager.

    python -m benchmarks.managers [--pods 1000] [--deployments 10] [--qps 20]

Each manager gets a real control plane and kubeadm's command line, as in the tests. Both
run concurrently, so that they see the same load. Each creates the pods of several Deployments,
which have a Service each, and then rolls out a new image. CPU time includes startup.

Requires Linux and the programs in .ci/programs.txt. See book/reference/performance.md for results.
"""

import argparse
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from string import Template
from typing import Any

import yaml

from tests.fidelity.controllers.managers import OURS, UPSTREAM
from tests.fidelity.controllers.plane import plane
from tests.support.usage import cpu_seconds, peak_megabytes

MANIFESTS = Template("""
apiVersion: apps/v1
kind: Deployment
metadata: {name: $name}
spec:
  replicas: $replicas
  selector:
    matchLabels: {app.kubernetes.io/name: $name}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: $name
        app.kubernetes.io/component: frontend
        app.kubernetes.io/part-of: shop
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "9090"}
    spec:
      securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
      containers:
      - name: web
        image: web:1
        args: [--config=/etc/web/config.yaml, --log-format=json]
        env:
        - {name: LOG_LEVEL, value: info}
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: PASSWORD, valueFrom: {secretKeyRef: {name: database, key: password}}}
        ports:
        - {name: http, containerPort: 8080}
        - {name: metrics, containerPort: 9090}
        readinessProbe: {httpGet: {path: /ready, port: http}}
        livenessProbe: {httpGet: {path: /healthz, port: http}}
        resources:
          requests: {cpu: 100m, memory: 128Mi}
          limits: {memory: 256Mi}
        securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
        volumeMounts:
        - {name: config, mountPath: /etc/web}
      volumes:
      - {name: config, configMap: {name: web}}
---
apiVersion: v1
kind: Service
metadata: {name: $name}
spec:
  selector: {app.kubernetes.io/name: $name}
  ports:
  - {name: http, port: 80, targetPort: http}
""")
NEW_IMAGE = {"spec": {"template": {"spec": {"containers": [{"name": "web", "image": "web:2"}]}}}}


def complete(deployment: dict[str, Any]) -> bool:
    status, desired = deployment["status"], deployment["spec"]["replicas"]
    counts = {status[key] for key in ("replicas", "updatedReplicas", "availableReplicas")}
    return (
        counts == {desired} and status["observedGeneration"] == deployment["metadata"]["generation"]
    )


def measure(implementation: str, folder: Path, options: argparse.Namespace) -> dict[str, float]:
    flags = [f"--kube-api-qps={options.qps}", f"--kube-api-burst={options.qps * 3 // 2}"]
    replicas = options.pods // options.deployments
    names = [f"web-{index}" for index in range(options.deployments)]
    nodes = max(3, options.pods // 50)
    with plane(
        folder / implementation, implementation, flags, nodes=nodes, timeout=1800
    ) as running:
        api, pid = running.api, running.managers.processes[0].pid
        api.wait_for("ServiceAccount", "default")
        startup, start = cpu_seconds(pid), time.monotonic()
        for name in names:
            for manifest in yaml.safe_load_all(MANIFESTS.substitute(name=name, replicas=replicas)):
                api.create(manifest)
        for name in names:
            api.wait_for("Deployment", name, complete)
        for name in names:
            api.patch("Deployment", name, NEW_IMAGE, strategic=True)
        for name in names:
            api.wait_for("Deployment", name, complete)
        result = {
            "CPU time (s)": cpu_seconds(pid),
            "  of which startup": startup,
            "peak memory (MB)": peak_megabytes(pid),
            "elapsed time (s)": time.monotonic() - start,
        }
        requests = running.requests()
        created = [
            event["objectRef"]["resource"] for event in requests if event["verb"] == "create"
        ]
        return result | {"requests": len(requests), "pods created": created.count("pods")}


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--pods", type=int, default=1000, help="total number of pods")
    parser.add_argument("--deployments", type=int, default=10, help="number of Deployments")
    parser.add_argument("--qps", type=int, default=20, help="the managers' --kube-api-qps")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch, ThreadPoolExecutor() as pool:
        upstream, ours = pool.map(
            lambda name: measure(name, Path(scratch), options), (UPSTREAM, OURS)
        )
    print(f"{'':20}{UPSTREAM:>10}{OURS:>10}{'ratio':>8}")
    for name in upstream:
        values = "".join(f"{round(side[name], 1):>10,}" for side in (upstream, ours))
        print(f"{name:20}{values}{ours[name] / upstream[name]:>8.2f}")


if __name__ == "__main__":
    main()
