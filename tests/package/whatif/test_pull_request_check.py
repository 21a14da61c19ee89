"""Small cases of the pull request check, for ``make test``."""

import re
from pathlib import Path

import pytest

from kcm_lite.cli import main
from tests.support.manifests import (
    autoscaler,
    config_map,
    crd,
    cron_job,
    daemon_set,
    deployment,
    helm_hook,
    job,
    manifest,
    pod_with,
    service,
    stateful_set,
    widget,
)
from tests.support.simulate import container, edited, pod_spec, upgrade
from tests.support.tools import ROOT

pytestmark = pytest.mark.usefixtures("in_tmp_path")

VERDICTS = ROOT / "tests/data/verdicts"
ROWS = [row.split("\t") for row in (VERDICTS / "commands.tsv").read_text("utf-8").splitlines()]
HELM = "--apply-with", "helm"


def check(old, new, *options):
    return upgrade(old, new, "--fail-on", "regression", *options)


@pytest.mark.slow
@pytest.mark.parametrize("row", ROWS, ids=lambda row: Path(row[3].split()[1]).stem)
def test_a_recorded_verdict(row, monkeypatch, capsys):
    code, required, forbidden, arguments = row
    monkeypatch.chdir(VERDICTS)
    assert main(arguments.split()) == int(code)
    output = "".join(capsys.readouterr())
    assert re.search(required, output) and not re.search(forbidden, output)


@pytest.mark.parametrize(
    "raw", [deployment(), daemon_set(), stateful_set()], ids=lambda r: r["kind"]
)
def test_another_unit_restarts_only_a_stateful_set(raw):
    old, new = (container(raw, resources={"limits": {"memory": q}}) for q in ("1Gi", 2**30))
    data, rolls = check([old], [new]).data, raw["kind"] == "StatefulSet"
    assert data["changes"][0]["applied"][0]["restarts"] == rolls
    rollout = data["verdicts"][0]
    assert (rollout["started"] >= 30) == rolls and rollout["seconds"] > 1


def test_another_unit_does_not_repair_a_cron_job():
    slow = container(cron_job(concurrencyPolicy="Replace"), command=["sleep", "999"])
    old, new = (container(slow, resources={"limits": {"memory": q}}) for q in ("1Gi", 2**30))
    assert "each Job is replaced" in check([old], [new], "--at", "130", "--until", "140").out


def claim(mode, size="1Gi"):
    spec = {"accessModes": [mode], "resources": {"requests": {"storage": size}}}
    return manifest("v1", "PersistentVolumeClaim", spec=spec)


@pytest.mark.parametrize(
    ("old", "new", "fields"),
    [
        (stateful_set(1), stateful_set(2, serviceName="b"), "spec.serviceName"),
        (job(), container(job(), image="app:2"), "spec.template.spec.containers[0].image"),
        (claim("ReadWriteOnce"), claim("ReadWriteMany"), "spec.accessModes[0]"),
        (pod_with(), pod_with({"image": "app:2", "args": ["a"]}), "spec.containers[0].args"),
    ],
)
def test_a_rejection_names_only_the_immutable_fields(old, new, fields):
    assert check([old], [new]).err.endswith(f"; changed: {fields}\n")


def test_a_rejection_counts_the_fields_of_a_long_list():
    args = [*map(str, range(30))]
    report = check([container(job(), args=args)], [container(job(), args=args[::-1])])
    assert report.err.endswith(".args[9], and 20 more\n")


def test_another_unit_in_a_claim_template_starts_no_rollout():
    old, new = (
        stateful_set(1, volumeClaimTemplates=[claim("ReadWriteOnce", q)]) for q in ("1Gi", 2**30)
    )
    report = check([old], [new])
    assert report.code == 0 and "rollout" not in report.out


BROKEN = container(stateful_set(2), image="app:")
ON_DELETE = stateful_set(2, updateStrategy={"type": "OnDelete"})
CRASHING = container(stateful_set(2), command=["false"])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("old", "new", "stuck"),
    [
        (BROKEN, stateful_set(2), True),
        (CRASHING, stateful_set(2), True),
        (BROKEN, container(BROKEN, args=["a"]), False),
        (CRASHING, container(CRASHING, image="app:2"), False),
        (container(ON_DELETE, image="app:"), ON_DELETE, False),
        (BROKEN, stateful_set(2, updateStrategy={"rollingUpdate": {"partition": 1}}), False),
    ],
)
def test_a_broken_pod_is_named_if_deleting_it_helps(old, new, stuck):
    report = check([old], [new])
    assert report.code == ("kubectl delete pod -n default db-0" in report.out) == stuck


def test_a_slow_pod_is_not_called_broken():
    probe = {"tcpSocket": {"port": 80}, "initialDelaySeconds": 200}
    slow = container(stateful_set(2), readinessProbe=probe)
    assert check([slow], [container(slow, image="app:2")], "--until", "60").code == 0


def scaled(least, min_available):
    spec = {"selector": {"matchLabels": {"app": "web"}}, "minAvailable": min_available}
    web = container(deployment(), resources={"requests": {"cpu": "100m"}})
    del web["spec"]["replicas"]
    return [
        web,
        autoscaler(minReplicas=least),
        manifest("policy/v1", "PodDisruptionBudget", spec=spec),
    ]


@pytest.mark.parametrize(
    ("old", "new", "code"),
    [((3, 2), (2, 2), 1), ((3, "60%"), (2, "60%"), 1), ((4, 2), (3, 2), 0), ((3, 3), (2, 2), 0)],
)
def test_a_budget_must_allow_an_eviction_at_min_replicas(old, new, code):
    report = check(scaled(*old), scaled(*new))
    assert report.code == ("2 pods left at the minReplicas" in report.err) == code


@pytest.mark.parametrize(
    "volume",
    [
        {"secret": {"secretName": "a"}},
        {"secret": {"secretName": "a", "optional": True, "items": [{"key": "b", "path": "b"}]}},
        {
            "projected": {
                "sources": [{"secret": {"name": "a"}}, {"serviceAccountToken": {"path": "t"}}]
            }
        },
    ],
)
def test_a_sub_path_loses_the_key_of_a_secret(volume):
    web = pod_spec(deployment(1), volumes=[{"name": "v", **volume}])
    web = container(web, volumeMounts=[{"name": "v", "mountPath": "/b", "subPath": "b"}])
    both, a, b = (
        [web, manifest("v1", "Secret", data=dict.fromkeys(k, "YQ=="))] for k in ("ab", "a", "b")
    )
    assert "mounts the subPath b" in check(both, a).err
    assert check(both, b).code == 0


NAMESPACE, ELSEWHERE = manifest("v1", "Namespace"), edited(config_map(), "metadata", namespace="b")
EARLY_WIDGET = helm_hook(widget("a"), "pre-upgrade")
UNNAMED = job() | {"metadata": {"generateName": "seed-"}}


@pytest.mark.parametrize(
    ("old", "new", "warns"),
    [
        ([config_map()], [crd("a", {}), widget("a")], True),
        ([widget("a")], [crd("a", {}), widget("a")], False),
        ([config_map()], [helm_hook(crd("a", {}), "post-upgrade"), EARLY_WIDGET], True),
        (
            [config_map()],
            [helm_hook(crd("a", {}), "pre-upgrade", weight="-1"), EARLY_WIDGET],
            False,
        ),
        ([config_map()], [NAMESPACE], True),
        ([ELSEWHERE], [NAMESPACE], False),
        ([ELSEWHERE, config_map("b")], [NAMESPACE], True),
        ([ELSEWHERE], [manifest("v1", "Namespace", "default")], True),
        ([ELSEWHERE, helm_hook(NAMESPACE, "pre-install", "hook-succeeded")], [NAMESPACE], False),
    ],
)
def test_helm_only_warns_if_the_input_cannot_decide(old, new, warns):
    report = check(old, new, *HELM)
    assert (report.code, "warning: Helm rejects" in report.out) == (0, warns)


def test_a_hook_without_a_name_is_rejected_and_can_be_accepted():
    new = [config_map(), helm_hook(UNNAMED, "pre-upgrade")]
    report = check([config_map()], new, *HELM)
    assert "Job/seed- (new.yaml: document 2, line 3) has only generateName" in report.err
    entry = re.search(r"- \{finding.*", report.out)[0]
    Path(".kcm-lite-accept.yaml").write_text(entry.replace('""', "intended"))
    assert check([config_map()], new, *HELM).code == 0


@pytest.mark.parametrize("raw", [UNNAMED, helm_hook(UNNAMED, "pre-install,pre-upgrade")])
def test_an_unnamed_object_that_already_runs_does_not_stop_the_check(raw):
    old, new = ([raw, container(stateful_set(1), image=image)] for image in ("app:1", "app:2"))
    report = check(old, new, *HELM)
    assert report.code == 0 and "restarts: StatefulSet/db" in report.out
    assert report.out.count("has only generateName") == 1


def test_warnings_are_summarized_by_kind_except_in_json_and_with_all():
    rest = [deployment(1), *(service(f"s{i}", selector={"a": "b"}) for i in range(45))]
    old, new = ([*rest, *(config_map(f"c{i}", a=v) for i in range(8))] for v in "12")
    report = check(old, new, "--markdown", "out.md")
    for text in (report.out, Path("out.md").read_text("utf-8")):
        assert text.count("no running pod uses it") == text.count("has no endpoints") == 3
        assert re.findall(r"(\d+) more warnings", text) == ["5", "42"]
    assert len(report.data["changes"][0]["warnings"]) == 8
    assert check(old, new, "--all").out.count("no running pod uses it") == 8


def test_inherited_findings_and_notes_are_summarized():
    tiny = container(cron_job(schedule="0 0 1 6 *"), resources={"limits": {"memory": "512m"}})
    chart = [deployment(1), *(edited(tiny, "metadata", name=f"c{i}") for i in range(5))]
    report = check(chart, chart, "--markdown", "out.md")
    for text in (report.out, Path("out.md").read_text("utf-8")):
        assert text.count("is not due until") == text.count("damage: ") == 3
        assert '2 more "next-pod" findings' in text
    assert len(report.data["damage"]) == 5
