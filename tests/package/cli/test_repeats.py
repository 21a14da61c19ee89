"""Repeated warnings are grouped, but outages and rejections are not."""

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


NAMES = [f"app{number}" for number in range(6)]


def test_warnings_without_a_phrase_are_grouped_if_only_their_objects_differ():
    new = [deployment(1, name) for name in NAMES]
    stored = simulate([pod_spec(raw, priorityClassName="system-node-critical") for raw in new])
    old = [edited(stored.object("Deployment", name), "metadata", annotations={}) for name in NAMES]
    report = upgrade(old, new, *MARKDOWN)
    for text in (report.out, Path("out.md").read_text("utf-8")):
        assert text.count("apply the old version first") == 3
        assert '3 more warnings like "kubectl apply keeps priorityClassName in' in text
    assert len(report.data["changes"][0]["warnings"]) == 6
    assert upgrade(old, new, "--all").out.count("apply the old version first") == 6


def test_every_outage_is_named():
    services = [service(name) for name in NAMES]
    never = simulate([container(deployment(1), command=["false"]), *services]).out
    stopped = simulate([deployment(1), *services], "--scale", "0").out
    for name in NAMES:
        assert f"Service/{name} never had a ready endpoint" in never
        assert f"Service/{name} had no ready endpoint from " in stopped


def test_every_rejection_is_named():
    old = [job(name) for name in NAMES]
    new = {"apiVersion": "v1", "kind": "List", "items": [container(j, image="b") for j in old]}
    out = upgrade(old, [new]).out
    assert [name for name in NAMES if f"  rejected: Job/{name} (" in out] == NAMES
