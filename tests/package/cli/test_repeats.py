"""Each phrase by which warnings are grouped occurs in a warning that a real run prints."""

import json
from pathlib import Path

import pytest

from kcm_lite.cli import main, markdown
from kcm_lite.cli.repeats import SUBJECTS
from tests.support.library import cluster_after
from tests.support.manifests import (
    autoscaler,
    bound_pod,
    config_map,
    crd,
    cron_job,
    deployment,
    helm_hook,
    job,
    manifest,
    secret,
    service,
    stateful_set,
    widget,
)
from tests.support.simulate import container, edited, pod_spec, simulate, upgrade

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("in_tmp_path")]

MARKDOWN = "--markdown", "out.md"


def upgrade_with_kubectl():
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    volume = {"name": "data", "persistentVolumeClaim": {"claimName": "data"}}
    web = container(deployment(2), envFrom=[{"configMapRef": {"name": "used"}}])
    db = stateful_set(1, updateStrategy={"type": "OnDelete"})
    unchanged = [
        pod_spec(web, volumes=[volume]),
        manifest("v1", "PersistentVolumeClaim", "data", spec=claim),
        service(ports=[{"port": 80, "targetPort": "unknown"}]),
        service("lonely", selector={"app": "none"}),
        cron_job(schedule="0 0 1 6 *"),
        secret(password=None),
    ]
    old = [config_map("used", a="1"), config_map("unused", a="1"), db, deployment(-1, "invalid")]
    new = [config_map("used", a="2"), config_map("unused", a="2"), container(db, image="app:2")]
    upgrade([*unchanged, *old], [*unchanged, *new], "--nodes", "2", *MARKDOWN)


def ingress(name, port):
    backend = {"service": {"name": name, "port": {"number": port}}}
    return manifest("networking.k8s.io/v1", "Ingress", name, spec={"defaultBackend": backend})


def upgrade_with_helm():
    unnamed = helm_hook(job() | {"metadata": {"generateName": "seed-"}}, "pre-install")
    old = [deployment(1), autoscaler(minReplicas=2), unnamed]
    new = [crd("a", {}), widget("a"), manifest("v1", "Namespace", "default")]
    upgrade(old, [*old, *new], "--apply-with", "helm", *MARKDOWN)


def first_version():
    proxied = pod_spec(job(), containers=[{"name": n, "image": "app:1"} for n in ("c", "envoy")])
    gated = stateful_set(1, updateStrategy={"rollingUpdate": {"maxUnavailable": 2}})
    routes = [service(), ingress("wbe", 80), ingress("web", 81)]
    scaled = [container(deployment(1), resources={"requests": {"cpu": "100m"}}), autoscaler()]
    objects = [proxied, gated, bound_pod(), *routes, *scaled]
    simulate(objects, "--release", "1.34", "--until", "10", *MARKDOWN)


def repeated_key():
    text = json.dumps(config_map(a="1")).replace('"a": "1"', '"a": "1", "a": "2"')
    Path("in.yaml").write_text(text)
    main(["simulate", "in.yaml", "--apply", "in.yaml", *MARKDOWN])


def dump():
    failing = {"command": ["false"]}
    workloads = [container(deployment(1), **failing), container(job(), **failing)]
    with cluster_after([*workloads, deployment(1, "healthy")], 60) as source:
        items = [obj for kind in ("pods", "deploy", "rs", "jobs") for obj in source.read_all(kind)]
    owner = {"apiVersion": "batch/v1", "kind": "CronJob", "name": "gone", "uid": "1"}
    items[-1] = edited(items[-1], "metadata", ownerReferences=[owner])
    simulate(items, "--crash", "30", "--target", "deployment/healthy", "--until", "210", *MARKDOWN)


def test_each_phrase_matches_a_real_warning(monkeypatch):
    lines = []
    monkeypatch.setattr(markdown, "summarized", lambda found: lines.extend(found) or ())
    for run in (upgrade_with_kubectl, upgrade_with_helm, repeated_key, first_version, dump):
        run()
    assert [phrase for phrase in SUBJECTS if not any(phrase in line for line in lines)] == []
