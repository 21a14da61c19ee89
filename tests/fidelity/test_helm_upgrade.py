"""``--apply-with helm`` makes the same writes, in the same order, as the real Helm 4."""

import json
import os
import shutil
import subprocess
import time

import pytest

from kcm_lite.api.objects.paths import jsonpath
from kcm_lite.sim.scenario.run import run_scenario
from kcm_lite.trace import ApiWrite
from kcm_lite.whatif.findings.changes import changes_of
from kcm_lite.whatif.inputs.questions import Options
from kcm_lite.whatif.inputs.reading import read_input
from tests.fidelity.apiserver.conftest import prepared
from tests.support.manifests import (
    annotated,
    config_map,
    crd,
    deployment,
    job,
    manifest,
    pod,
    secret,
    service,
    widget,
)
from tests.support.manifests import helm_hook as hook
from tests.support.programs import require
from tests.support.serve import collection_of
from tests.support.simulate import container, edited, save, simulate, upgrade
from tests.support.trials import marked

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("in_tmp_path")]


def task(*command):
    containers = [{"name": "c", "image": "app:1", "command": [*command]}]
    return edited(pod("task"), "spec", restartPolicy="Never", containers=containers)


def account(name):
    return manifest("v1", "ServiceAccount", name)


FROZEN = config_map("frozen", a="1") | {"immutable": True}
KEEP = {"helm.sh/resource-policy": "keep"}
BEFORE, AFTER = config_map("main", a="1"), config_map("main", a="2")
POST = hook(config_map("post"), "post-upgrade")
SETUP = hook(config_map("setup"), "pre-upgrade", "hook-succeeded", "-1")
EVERY_TIME = hook(container(job(), command=["true"]), "pre-install, pre-upgrade")
CASES = {
    "order and deletion": (
        "deployed",
        [config_map("gone"), annotated(config_map("kept"), KEEP), BEFORE, account("gone")],
        [service(), AFTER, secret("new"), account("new"), POST],
    ),
    "events, weights and policies": (
        "deployed",
        [BEFORE, EVERY_TIME, hook(secret("once"), "post-install"), POST],
        [
            hook(config_map("a"), "pre-upgrade", "hook-succeeded", "10"),
            hook(config_map("c"), "pre-upgrade", "hook-succeeded", "9"),
            hook(secret("c"), "Pre-Upgrade", "hook-failed", "9"),
            hook(config_map("b"), "pre-upgrade,post-upgrade", "", "high"),
            hook(config_map("never"), "pre-install,pre-rollback,pre-delete"),
            hook(config_map("misspelled"), "pre-upgrade,post-upgarde"),
            hook(task("true"), "post-upgrade", "hook-succeeded"),
            EVERY_TIME,
            AFTER,
        ],
    ),
    "a hook that exists is updated": (
        "deployed",
        [hook(BEFORE, "pre-install", "hook-failed"), account("a")],
        [hook(AFTER, "pre-upgrade", "hook-failed"), account("a")],
    ),
    "failed hook": (
        "failed",
        [BEFORE, config_map("gone")],
        [AFTER, SETUP, hook(task("false"), "pre-upgrade", "hook-failed"), POST],
    ),
    "stuck hook": (
        "failed",
        [BEFORE, config_map("gone")],
        [AFTER, hook(task("sleep", "1000"), "post-upgrade", "hook-succeeded")],
    ),
    "rejected update": (
        "failed",
        [FROZEN, BEFORE, config_map("gone")],
        [FROZEN | {"data": {"a": "2"}}, AFTER, POST],
    ),
    "a hook becomes a part of the release": (
        "failed",
        [BEFORE, hook(account("a"), "pre-install")],
        [AFTER, account("a"), SETUP],
    ),
    "a part of the release becomes a hook": (
        "deployed",
        [BEFORE, account("a")],
        [AFTER, hook(account("a"), "pre-upgrade")],
    ),
}


def wait_for_discovery(client, namespace):
    """If the test's CRD exists, wait until Helm can discover it. Helm itself does not wait."""
    definition = crd(namespace, {})
    path = f"{collection_of(definition)}/{definition['metadata']['name']}"
    if client.request("GET", path).status == 200:
        group = definition["spec"]["group"]
        accept = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"
        client.using(Accept=accept).wait_for("/apis", lambda r: f'"group":"{group}"' in r.text)
        client.wait_for("/openapi/v3", lambda response: f"apis/{group}/v1" in response.text)


def finish_hooks(client, namespace):
    """Stand in for the kubelet and the Job controller."""
    now, merge = "2026-01-01T00:00:00Z", {"Content-Type": "application/merge-patch+json"}
    conditions = [{"type": name, "status": "True"} for name in ("SuccessCriteriaMet", "Complete")]
    complete = {"startTime": now, "completionTime": now, "succeeded": 1, "conditions": conditions}
    path = f"{collection_of(job(), namespace)}/batch/status"
    client.request("PATCH", path, {"status": complete}, merge)
    path = f"{collection_of(pod(), namespace)}/task"
    if (found := client.request("GET", path)).status == 200:
        wait_for_discovery(client, namespace)
        command = found.json()["spec"]["containers"][0]["command"][0]
        phase = {"true": "Succeeded", "false": "Failed"}.get(command, "Running")
        client.request("PATCH", f"{path}/status", {"status": {"phase": phase}}, merge)


def helm(client, namespace, verb, documents, folder, *options, release="demo"):
    """Install or upgrade a chart, and return Helm's exit status."""
    save("chart/Chart.yaml", [{"apiVersion": "v2", "name": "demo", "version": "1.0.0"}])
    save("chart/templates/all.yaml", documents)
    timeout = "5s" if "sleep" in json.dumps(documents) else "2m"
    flags = [
        f"--namespace={namespace}",
        f"--kubeconfig={client.kubeconfig}",
        f"--timeout={timeout}",
        *options,
    ]
    env = {"PATH": os.environ["PATH"], "HOME": str(folder)}
    with subprocess.Popen([require("helm"), verb, release, "chart", *flags], env=env) as process:
        while process.poll() is None:
            finish_hooks(client, namespace)
            time.sleep(0.1)
    return process.returncode


def real_writes(client, namespace, documents, since):
    events = []
    for path, document in {collection_of(each, namespace): each for each in documents}.items():
        # This last write shows that the watch did not time out before it had sent all the others.
        client.create(document | {"metadata": {"name": "last-write"}}, namespace)
        query = f"watch=1&resourceVersion={since}&timeoutSeconds=1"
        response = client.wait_for(f"{path}?{query}", lambda r: "last-write" in r.text)
        events += map(json.loads, response.text.splitlines())
    # All kinds share one etcd, so their resource versions are comparable.
    events.sort(key=lambda event: int(event["object"]["metadata"]["resourceVersion"]))
    return [(e["type"], e["object"]["kind"], e["object"]["metadata"]["name"]) for e in events]


def simulated_writes(cluster):
    return [
        (
            "ADDED" if not w.old else "MODIFIED" if w.new else "DELETED",
            (w.new or w.old).KIND,
            w.name,
        )
        for w in cluster.trace.of(ApiWrite)
        if w.code < 300 and w.old is not w.new
    ]


@pytest.mark.parametrize("case", marked(CASES, usual=["order and deletion", "failed hook"]))
def test_the_writes_are_those_of_helm(case, control_plane, namespace, tmp_path):
    status, old, new = CASES[case]
    client = prepared(control_plane, namespace)
    start = client.request("GET", f"/api/v1/namespaces/{namespace}/serviceaccounts/default")
    assert helm(client, namespace, "install", old, tmp_path) == 0
    assert helm(client, namespace, "upgrade", new, tmp_path) == (status == "failed")
    real = real_writes(client, namespace, old + new, start.json()["metadata"]["resourceVersion"])

    paths = (save("old.yaml", old),), (save("new.yaml", new),)
    cluster = run_scenario(read_input(Options(paths[0], apply=paths[1], apply_with="helm"))).cluster
    assert changes_of(cluster)[0].data["helm"]["status"] == status

    def of_the_chart(writes):
        """Controllers and Helm's own metadata modify the other objects, so compare just one."""
        names = {(document["kind"], document["metadata"]["name"]) for document in old + new}
        writes = [w for w in writes if w[1:] in names and (w[0] != "MODIFIED" or w[2] == "main")]
        # An installation creates the objects of one kind concurrently.
        unordered = [d["metadata"]["name"] for d in old if "helm.sh/hook" not in json.dumps(d)]
        return [w[:2] if w[0] == "ADDED" and w[2] in unordered else w for w in writes]

    assert of_the_chart(real)
    assert of_the_chart(simulated_writes(cluster)) == of_the_chart(real)


def probed(**handler):
    return container(deployment(), livenessProbe=handler)


def strategy(**fields):
    return deployment(strategy=fields)


TWICE = container(deployment(), env=[{"name": "A", "value": "1"}, {"name": "A", "value": "2"}])
HTTP = probed(httpGet={"port": 80})
MERGES = {
    "to Recreate": (deployment(), strategy(type="Recreate")),
    "to Recreate with null": (deployment(), strategy(type="Recreate", rollingUpdate=None)),
    "from a type to Recreate": (strategy(type="RollingUpdate"), strategy(type="Recreate")),
    "from a surge to Recreate": (
        strategy(rollingUpdate={"maxSurge": 1}),
        strategy(type="Recreate"),
    ),
    "a repeated variable": (deployment(), TWICE),
    "another probe": (HTTP, probed(tcpSocket={"port": 80})),
    "no probe": (HTTP, deployment()),
    "to ClusterIP": (service(type="NodePort"), service()),
    "another port": (service(), service(ports=[{"port": 81}])),
    "too large for kubectl": (config_map(), config_map(a="a" * 300_000)),
}


@pytest.mark.parametrize(
    ("case", "tool"),
    [
        ("to Recreate", "helm"),
        *(pytest.param(c, "helm", marks=pytest.mark.full) for c in MERGES if c != "to Recreate"),
        ("a repeated variable", "helm3"),
    ],
)
def test_objects_are_merged_as_by_helm(case, tool, control_plane, namespace, tmp_path):
    old, new = MERGES[case]
    client, flag = (
        prepared(control_plane, namespace),
        f"--server-side={str(tool == 'helm').lower()}",
    )
    assert helm(client, namespace, "install", [old], tmp_path, flag) == 0
    failed = helm(client, namespace, "upgrade", [new], tmp_path)
    report = upgrade([old], [new], "--apply-with", tool, "--fail-on", "rejected")
    assert report.code == failed
    name = new["metadata"]["name"]
    real = client.request("GET", f"{collection_of(new, namespace)}/{name}").json()
    for path in (".spec.strategy", ".spec..livenessProbe", ".spec..env", ".spec.ports[*].port"):
        assert jsonpath(report.object(new["kind"], name), path) == jsonpath(real, path)


def test_an_object_of_another_release_is_rejected(control_plane, namespace, tmp_path):
    client, shared = prepared(control_plane, namespace), config_map("shared")
    assert helm(client, namespace, "install", [shared], tmp_path, release="other") == 0
    assert helm(client, namespace, "install", [deployment()], tmp_path) == 0
    paths = (
        f"{collection_of(r, namespace)}/{r['metadata']['name']}" for r in (shared, deployment())
    )
    export = [client.request("GET", path).json() for path in paths]
    for new in ([deployment(), shared], [deployment(image="app:2")]):
        report = upgrade(export, new, "--apply-with", "helm", "--fail-on", "regression")
        assert report.code == helm(client, namespace, "upgrade", new, tmp_path) == (shared in new)


def check_chart(old, folder, *options):
    """Check the upgrade to the chart that `helm` used last, as ``helm template`` renders it."""
    command = [require("helm"), "template", "chart", "--include-crds"]
    (folder / "new.yaml").write_bytes(subprocess.check_output(command, env={"HOME": str(folder)}))
    return simulate(old, "--apply", "new.yaml", "--fail-on", "regression", *options)


@pytest.mark.parametrize(
    "case",
    marked(
        ["kind", "version", "unused version", "pre-upgrade", "post-upgrade", "crds"], usual=["kind"]
    ),
)
def test_a_crd_arrives_with_its_resource(case, control_plane, namespace, tmp_path):
    client, v1, resource = prepared(control_plane, namespace), crd(namespace, {}), widget(namespace)
    (first,) = v1["spec"]["versions"]
    v2 = edited(v1, "spec", versions=[first, first | {"name": "v2", "storage": False}])
    # This earlier hook finishes only when the server serves the new CRD.
    pause = hook(task("true"), case, weight="-1")
    old, new = {
        "kind": ([BEFORE], [v1, resource]),
        "version": ([v1], [v2, resource | {"apiVersion": f"{namespace}.example.com/v2"}]),
        "unused version": ([v1], [v2, resource]),
        "crds": ([BEFORE], [resource]),
    }.get(case, ([BEFORE], [v1, pause, hook(resource, case)]))
    assert helm(client, namespace, "install", old, tmp_path) == 0
    wait_for_discovery(client, namespace)
    if case == "crds":
        save("chart/crds/widget.yaml", [v1])
    failed = helm(client, namespace, "upgrade", new, tmp_path)
    report = check_chart(old, tmp_path, "--apply-with", "helm")
    assert ("no matches for kind" in report.out) == failed
    assert report.code == (failed and case != "crds")  # its users apply such a CRD themselves


def test_the_chart_starts_to_define_its_namespace(control_plane, namespace, tmp_path):
    client, old = (
        prepared(control_plane, namespace),
        edited(BEFORE, "metadata", namespace=namespace),
    )
    new = [old, manifest("v1", "Namespace", namespace)]
    assert helm(client, namespace, "install", [old], tmp_path) == 0
    rendered = upgrade([old], new, "--apply-with", "helm", "--fail-on", "regression")
    assert rendered.code == 0 and f"warning: Helm rejects Namespace/{namespace}" in rendered.out
    paths = [f"/api/v1/namespaces/{namespace}{rest}" for rest in ("", "/configmaps/main")]
    for code in (1, 0):
        export = [client.request("GET", path).json() for path in paths]
        assert helm(client, namespace, "upgrade", new, tmp_path) == code
        assert check_chart(export, tmp_path, "--apply-with", "helm").code == code
        assert helm(client, namespace, "upgrade", new, tmp_path, "--take-ownership") == 0


UNNAMED = config_map() | {"metadata": {"generateName": "a-"}}


@pytest.mark.parametrize(
    ("new", "tool", "code"),
    [
        (UNNAMED, "helm", 1),
        pytest.param(hook(UNNAMED, "pre-install"), "helm", 0, marks=pytest.mark.full),
        pytest.param(hook(UNNAMED, "pre-upgrade"), "helm3", 1, marks=pytest.mark.full),
        pytest.param(
            hook(UNNAMED, "post-upgrade", "hook-failed"), "helm", 1, marks=pytest.mark.full
        ),
        pytest.param(
            hook(UNNAMED, "post-upgrade", "hook-failed"), "helm3", 0, marks=pytest.mark.full
        ),
    ],
)
def test_an_object_has_no_name(new, tool, code, control_plane, namespace, tmp_path):
    client, flag = (
        prepared(control_plane, namespace),
        f"--server-side={str(tool == 'helm').lower()}",
    )
    assert helm(client, namespace, "install", [BEFORE], tmp_path, flag) == 0
    assert helm(client, namespace, "upgrade", [AFTER, new], tmp_path) == code
    assert check_chart([BEFORE], tmp_path, "--apply-with", tool).code == code


@pytest.mark.parametrize("tool", marked(["helm", "helm3"], usual=["helm"]))
def test_a_key_that_leaves_string_data_is_kept(tool, control_plane, namespace, tmp_path):
    client, old, new = prepared(control_plane, namespace), secret(a="1", b="2"), secret(a="1")
    flag = f"--server-side={str(tool == 'helm').lower()}"
    assert helm(client, namespace, "install", [old], tmp_path, flag) == 0
    assert helm(client, namespace, "upgrade", [new], tmp_path) == 0
    assert "b" in client.request("GET", f"{collection_of(new, namespace)}/a").json()["data"]
    assert "unchanged: Secret/a" in upgrade([old], [new], "--apply-with", tool).out


def claim(name):
    storage = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    return manifest("v1", "PersistentVolumeClaim", name, spec=storage)


@pytest.mark.parametrize(
    "case", marked(["same chart", "renamed", "mixed", "takeover"], usual=["same chart"])
)
def test_only_the_objects_of_the_release_are_deleted(case, control_plane, namespace, tmp_path):
    client = prepared(control_plane, namespace)
    env = {"PATH": os.environ["PATH"], "HOME": str(tmp_path), "KUBECONFIG": str(client.kubeconfig)}

    def run(verb, release, *options):
        """Return the exit status of an installation or an upgrade, and the rendered chart."""
        words = [release, release, f"--namespace={namespace}", *options]
        text = subprocess.check_output([require("helm"), "template", *words], env=env, text=True)
        return subprocess.run([require("helm"), verb, *words], env=env).returncode, text

    def chart(folder, name, documents):
        save(f"{folder}/Chart.yaml", [{"apiVersion": "v2", "name": name, "version": "1.0.0"}])
        save(f"{folder}/templates/all.yaml", documents)

    def plain(documents):
        return "".join(f"---\n{json.dumps(each)}\n" for each in documents)

    quota = manifest("v1", "ResourceQuota", spec={"hard": {"pods": "2"}})
    beside = [quota, claim("by-hand")]
    for document in beside:
        client.create(document, namespace)
    chart("shop", "shop", [BEFORE])
    chart("shop/charts/cache", "cache", [claim("of-subchart")])
    chart("db", "db", [claim("of-db")])
    optional = f"{{{{- if .Values.claim }}}}\n{json.dumps(claim('optional'))}\n{{{{- end }}}}"
    parts = json.dumps(config_map("first")), optional, json.dumps(config_map("last"))
    (tmp_path / "shop/templates/optional.yaml").write_text("\n---\n".join(parts))
    installed = [run("install", "shop", "--set=claim=true")]
    installed += [] if case == "renamed" else [run("install", "db")]
    assert not any(code for code, _ in installed)

    shutil.rmtree("shop/charts")
    taken = [claim("by-hand")] if case == "takeover" else []
    chart("shop", "store" if case == "renamed" else "shop", [AFTER, *taken])
    failed, new = run("upgrade", "shop", "--set=claim=false")
    assert failed == bool(taken)
    real = client.request("GET", collection_of(claim(""), namespace)).json()["items"]
    gone = {c["metadata"]["name"] for c in real if "deletionTimestamp" in c["metadata"]}
    assert gone == (set() if failed else {"optional", "of-subchart"})
    assert client.request("GET", f"{collection_of(quota, namespace)}/a").status == 200

    (tmp_path / "old.yaml").write_text("".join(text for _, text in installed) + plain(beside))
    (tmp_path / "new.yaml").write_text(new + plain(beside if case == "mixed" else []))
    report = simulate([], "old.yaml", "--apply", "new.yaml")
    if case == "mixed":
        assert report.code == 2
        report = simulate([], "old.yaml", "--apply", "new.yaml", "--apply-with", "helm")
    result = report.data["changes"][0]["helm"]
    assert (report.code, result["status"]) == (1, "failed" if failed else "deployed")
    assert {entry["subject"].partition("/")[2] for entry in result["deleted"]} == gone
