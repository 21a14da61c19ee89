"""One input gives the same result through Cluster, simulate, controller-manager and serve."""

import contextlib
import io
import os
import re
import subprocess
import time

import pytest
import yaml

from kcm_lite import Cluster
from kcm_lite.api import StatusError, to_wire
from kcm_lite.cli import main
from kcm_lite.testing.served import served
from tests.support.manifests import (
    autoscaler,
    crd,
    deployment,
    job,
    manifest,
    secret,
    widget,
)
from tests.support.programs import require

pytestmark = pytest.mark.slow

SIZE = {"type": "integer", "maximum": 5, "default": 1}
SCHEMA = {"properties": {"spec": {"type": "object", "properties": {"size": SIZE}}}}
WIDGETS = crd("commands", SCHEMA)
QUOTA = manifest("v1", "ResourceQuota", "few", spec={"hard": {"secrets": "0"}})

REJECTED = {
    "schema": (
        [WIDGETS, widget("commands", "big", spec={"size": 99})],
        "spec.size: Invalid value: 99: spec.size in body should be less than or equal to 5",
    ),
    "unknown field": (
        [WIDGETS, widget("commands", "typo", spec={"sise": 1})],
        'strict decoding error: unknown field "spec.sise"',
    ),
    "immutable Secret": (
        [secret("fixed", a="1") | {"immutable": True}, secret("fixed", a="2")],
        "field is immutable when `immutable` is set",
    ),
    "Secret's type": (
        [secret("typed") | {"type": "Opaque"}, secret("typed") | {"type": "example.com/b"}],
        'type: Invalid value: "example.com/b": field is immutable',
    ),
    "selector": (
        [deployment(0, "moved"), deployment(0, "other") | {"metadata": {"name": "moved"}}],
        "field is immutable",
    ),
}
each_rejection = pytest.mark.parametrize(("objects", "message"), REJECTED.values(), ids=REJECTED)


def account(*names):
    secrets = [{"name": name} for name in names]
    return manifest("v1", "ServiceAccount", "robot", imagePullSecrets=secrets)


def labelled(obj, **labels):
    return obj | {"metadata": obj["metadata"] | {"labels": labels}}


APPLIED_TWICE = [
    labelled(secret("merged", a="1"), old="x"),
    account("old"),
    labelled(secret("merged", b="2"), new="z"),
    account("new"),
]
MERGED = {
    ("secret/merged", "metadata.labels"): {"new": "z"},
    ("secret/merged", "data"): {"a": "MQ==", "b": "Mg=="},  # stringData never removes a key
    ("serviceaccount/robot", "imagePullSecrets"): [{"name": "new"}],
}


def at(obj, path):
    for key in path.split("."):
        obj = obj[key]
    return obj


def saved(directory, *documents):
    path = directory / "input.yaml"
    path.write_text(yaml.safe_dump_all(documents), encoding="utf-8")
    return str(path)


def command(*words):
    """Run kcm-lite, and return its exit code and all its output."""
    output = io.StringIO()
    with contextlib.redirect_stdout(output), contextlib.redirect_stderr(output):
        return main(words), output.getvalue()


@pytest.fixture(params=[("simulate",), ("controller-manager", "--cluster")], ids=lambda p: p[0])
def run_file(request):
    return lambda path, *flags: command(*request.param, path, *flags)


def kubectl_for(kubeconfig, home):
    def run(*args, obj=None):
        env = {**os.environ, "HOME": str(home), "KUBECONFIG": str(kubeconfig)}
        text = yaml.safe_dump(obj)
        words = [require("kubectl"), *args]
        return subprocess.run(words, input=text, env=env, text=True, capture_output=True)

    return run


@pytest.fixture(params=["simulated_server", "control_plane"])
def kubectl(request, tmp_path):
    return kubectl_for(request.getfixturevalue(request.param).kubeconfig, tmp_path)


def apply_each(kubectl, objects):
    """Apply objects one by one, and return the first error, if any."""
    for obj in objects:
        if (result := kubectl("apply", "-f-", obj=obj)).returncode:
            return result.stderr
        if obj["kind"] == "CustomResourceDefinition":
            kubectl("wait", "--for=condition=Established", "-f-", obj=obj).check_returncode()
    return ""


# ---- rejected objects


@each_rejection
def test_a_cluster_raises(objects, message):
    with pytest.raises(StatusError, match=re.escape(message)):
        Cluster().apply(objects)


@each_rejection
def test_a_command_fails(run_file, tmp_path, objects, message):
    code, output = run_file(saved(tmp_path, *objects))
    assert code != 0
    assert message in output


@each_rejection
def test_serve_does_not_start(tmp_path, objects, message):
    with pytest.raises(RuntimeError, match=re.escape(message)), served(saved(tmp_path, *objects)):
        pass


@each_rejection
def test_kubectl_reports_the_same_error(kubectl, objects, message):
    assert message in apply_each(kubectl, objects)


def test_a_quota_rejects_a_secret(run_file, tmp_path):
    code, output = run_file(saved(tmp_path, QUOTA, secret()))
    assert code != 0
    assert "exceeded quota: few, requested: secrets=1" in output


# ---- a second apply


def test_a_cluster_merges():
    cluster = Cluster()
    cluster.apply(APPLIED_TWICE)
    assert {(ref, path): at(to_wire(cluster.object(ref)), path) for ref, path in MERGED} == MERGED


def test_a_command_merges(run_file, tmp_path):
    expect = [{"object": ref, "path": path, "equals": to} for (ref, path), to in MERGED.items()]
    scenario = {"id": "merge", "until": 30, "objects": APPLIED_TWICE, "expect": expect}
    code, output = run_file(saved(tmp_path, scenario))
    assert "3 of 3 assertions passed" in output
    assert code == 0


def test_kubectl_merges(kubectl):
    assert not apply_each(kubectl, APPLIED_TWICE)
    live = {ref: yaml.safe_load(kubectl("get", ref, "-oyaml").stdout) for ref, _ in MERGED}
    assert {(ref, path): at(live[ref], path) for ref, path in MERGED} == MERGED


# ---- controllers and tables

SERVER = deployment(2)
SERVER["spec"]["template"]["spec"]["containers"][0]["resources"] = {"requests": {"cpu": "1"}}
SCENARIO = {
    "id": "tables",
    "until": 120,
    "kubelet": {"overrides": [{"match": {"owner": "Job"}, "exit": {"after": 1}}]},
    "load": [{"target": "deployment/web", "metric": "cpu", "total": {"0": "2"}}],
    "objects": [SERVER, autoscaler(), job(completions=2)],
}
TABLES = {
    "deployments": "NAME READY UP-TO-DATE AVAILABLE AGE web 4/4 4 4 TIME",
    "jobs": "NAME STATUS COMPLETIONS DURATION AGE batch Complete 2/2 TIME TIME",
    "horizontalpodautoscalers": "NAME REFERENCE TARGETS MINPODS MAXPODS REPLICAS AGE "
    "web Deployment/web cpu: 50%/50% 1 6 4 TIME",
}


def normalized(table):
    return " ".join(re.sub(r"\b(\d+[hdms])+\b", "TIME", str(table)).split())


def test_the_tables_of_a_cluster():
    cluster = Cluster(profile=SCENARIO["kubelet"], load=SCENARIO["load"])
    cluster.apply(SCENARIO["objects"])
    cluster.run_for(SCENARIO["until"])
    assert {kind: normalized(cluster.get(kind)) for kind in TABLES} == TABLES


def test_the_tables_of_a_command(run_file, tmp_path):
    _, output = run_file(saved(tmp_path, SCENARIO))
    paragraphs = dict(text.partition("\n")[::2] for text in output.split("\n\n"))
    assert {kind: normalized(paragraphs[kind]) for kind in TABLES} == TABLES


def test_the_tables_of_serve(tmp_path):
    with served(saved(tmp_path, SCENARIO), speed=50) as cluster:
        kubectl, deadline = kubectl_for(cluster.kubeconfig, tmp_path), time.monotonic() + 120
        while (found := {k: normalized(kubectl("get", k).stdout) for k in TABLES}) != TABLES:
            assert time.monotonic() < deadline, found
