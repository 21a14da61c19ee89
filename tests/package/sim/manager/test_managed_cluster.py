"""A scenario gives the same cluster under simulate and under a controller manager."""

import re

import pytest

from kcm_lite.cli import main

MANIFESTS = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: nginx, resources: {requests: {cpu: 100m}}}]}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: web}
spec: {maxReplicas: 5, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}}
"""


@pytest.mark.parametrize("command", [["simulate"], ["controller-manager", "--cluster"]])
def test_the_hpa_reads_the_simulated_load(command, tmp_path, capsys):
    path = tmp_path / "web.yaml"
    path.write_text(MANIFESTS)
    assert main([*command, str(path)]) == 0
    assert re.search(r"Deployment/web .*80%/80%", capsys.readouterr().out)
