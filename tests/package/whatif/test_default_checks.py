"""Which checks decide the exit code of an upgrade, and which tool's rules it follows."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from kcm_lite import workload
from kcm_lite.cli import main
from tests.support.manifests import crd, deployment
from tests.support.simulate import save, simulate, upgrade

pytestmark = pytest.mark.usefixtures("in_tmp_path")

OLD, NEW, BROKEN = (deployment(image=image) for image in ("app:1", "app:2", "app:"))
CLAIM = {
    "apiVersion": "v1",
    "kind": "PersistentVolumeClaim",
    "metadata": {"name": "data", "labels": {"app.kubernetes.io/managed-by": "Helm"}},
    "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
}
STRICT_BUDGET = {
    "apiVersion": "policy/v1",
    "kind": "PodDisruptionBudget",
    "metadata": {"name": "web"},
    "spec": {"maxUnavailable": 0, "selector": OLD["spec"]["selector"]},
}


def test_a_regression_fails_by_default():
    report = upgrade([OLD], [BROKEN])
    assert (report.code, report.data["passed"], report.data["ok"]) == (1, False, True)
    assert report.out.startswith("FAILED (regression): 1 finding\n")
    assert report.err.startswith("kcm-lite: --fail-on regression: Deployment/web is stuck")
    assert upgrade([OLD], [NEW]).code == 0


def test_none_reports_a_regression_without_failing():
    report = upgrade([OLD], [BROKEN], "--fail-on", "none")
    assert (report.code, report.data["passed"], report.err) == (0, True, "")
    assert report.out.startswith(
        "FAILED (regression): 1 finding; ignored because of --fail-on none"
    )
    assert report.data["regressions"]
    assert simulate([BROKEN], "--fail-on", "none") == simulate([BROKEN])


@pytest.mark.parametrize("names", [["none,stuck"], ["stuck", "--fail-on", "none"]])
def test_none_stands_alone(names):
    report = simulate([OLD], "--fail-on", *names)
    assert report.code == 2
    assert "none cannot be combined with stuck" in report.err


def test_any_includes_regressions_but_not_old_damage():
    dropped = [OLD, CLAIM], [NEW], "--apply-with", "helm", "--fail-on"
    report = upgrade(*dropped, "any")
    assert report.code == 1
    assert "--fail-on regression: " in report.err and "PersistentVolumeClaim/data" in report.err
    assert upgrade(*dropped, "stuck,rejected,outage").code == 0
    report = upgrade([OLD, STRICT_BUDGET], [NEW, STRICT_BUDGET], "--fail-on", "any")
    assert report.code == 0 and report.data["damage"]


TEMPLATE = "# Source: shop/templates/all.yaml"


@pytest.mark.parametrize(
    ("comments", "options", "is_helm"),
    [
        ([TEMPLATE, TEMPLATE], [], True),
        ([TEMPLATE, "# Source: shop/charts/db/crds/a.yaml"], [], True),
        ([TEMPLATE, TEMPLATE], ["--apply-with", "kubectl"], False),
        (["# Source: https://example.com/templates/a.yaml"] * 2, [], False),
    ],
)
def test_a_rendered_chart_follows_helms_rules(comments, options, is_helm, capsys):
    def write(name, *documents):
        Path(name).write_text("".join(f"---\n{c}\n{json.dumps(raw)}\n" for c, raw in documents))
        return name

    other = CLAIM | {"metadata": CLAIM["metadata"] | {"name": "logs"}}
    old = write("old.yaml", *((TEMPLATE, raw) for raw in (OLD, other, CLAIM)))
    new = write("new.yaml", *zip(comments, (NEW, other), strict=True))
    code = main(["simulate", old, "--apply", new, "--fail-on", "regression", *options])
    out = capsys.readouterr().out
    assert (code, "with Helm" in out) == (int(is_helm), is_helm)


@pytest.mark.parametrize(("folder", "code"), [("crds", 1), ("templates", 2)])
def test_one_comment_covers_the_documents_of_a_file_of_crds(folder, code):
    widgets = "\n---\n".join(json.dumps(crd(prefix, {})) for prefix in ("shop", "store"))
    definition = f"---\n# Source: shop/{folder}/widget.yaml\n---\n{widgets}\n"
    for name, objects in ("old.yaml", (OLD, CLAIM)), ("new.yaml", (NEW,)):
        templates = "".join(f"---\n{TEMPLATE}\n{json.dumps(raw)}\n" for raw in objects)
        Path(name).write_text(definition + templates)
    assert main(["simulate", "old.yaml", "--apply", "new.yaml"]) == code


def test_the_old_versions_assumptions_do_not_hide_the_new_ones(capsys):
    def reading(*sources):
        raw = workload("Deployment", "web")
        raw["spec"]["template"]["spec"]["containers"][0]["envFrom"] = list(sources)
        return [raw]

    old = save("old.yaml", reading(*({"configMapRef": {"name": name}} for name in "abcde")))
    main(["simulate", old, "--apply", save("new.yaml", reading({"secretRef": {"name": "typo"}}))])
    assert "ConfigMap/e, Secret/typo exist" in " ".join(capsys.readouterr().out.split())


@pytest.mark.slow
@pytest.mark.parametrize("options", [[], ["--markdown", "-"]])
def test_a_closed_pipe_does_not_hide_a_failure(options):
    files = save("old.yaml", [OLD]), "--apply", save("new.yaml", [BROKEN]), "--json", "out.json"
    command = [sys.executable, "-m", "kcm_lite", "simulate", *files, "--fail-on", "any", *options]
    reader, writer = os.pipe()
    os.close(reader)
    with open(writer, "wb") as pipe:
        assert subprocess.run(command, stdout=pipe, stderr=pipe, check=False).returncode == 1
    assert not json.loads(Path("out.json").read_text("utf-8"))["passed"]
