"""Every form of the report opens with the result of the checks."""

import os
import subprocess
import sys
from functools import partial
from html.parser import HTMLParser
from pathlib import Path

import pytest
import yaml
from markdown_it import MarkdownIt

from kcm_lite.cli import main
from tests.support.manifests import annotated, config_map, deployment, manifest, secret, service
from tests.support.programs import require
from tests.support.pullrequest import check_out_merge
from tests.support.simulate import container, edited, save, simulate, upgrade
from tests.support.tools import ROOT
from tests.support.trials import chosen

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("in_tmp_path")]

PROBED = container(deployment(), readinessProbe={"tcpSocket": {"port": 80}})
BROKEN = [PROBED], [container(PROBED, image="app:")], "--fail-on", "regression"


def chart(version):
    names = ("web", "api", "worker", "cache", "proxy")
    objects = [deployment(1, n, f"app:{version}", strategy={"type": "Recreate"}) for n in names]
    objects += [service(name, selector={"app": name}) for name in names]
    objects += [source(name) for name in names for source in (secret, config_map)]
    return [edited(raw, "metadata", labels={"helm.sh/chart": f"shop-{version}"}) for raw in objects]


def test_the_report_on_a_chart_fits_on_a_screen_and_all_has_the_rest():
    brief = upgrade(chart(1), chart(2), "--apply-with", "helm").out
    assert len(brief.splitlines()) <= 24
    assert "  changed only in labels: 15 objects\n" in brief
    assert '  ... 7 more "outage" findings; use --all to show them\n' in brief
    assert "stored, not simulated: 5 objects (Secret)\n" in brief
    full = upgrade(chart(1), chart(2), "--apply-with", "helm", "--all").out
    assert full.startswith("PASSED (regression)\n") and full.count("  outage: ") == 10
    assert "Secret/proxy (metadata.labels)" in full and "\n00:02.0  ReplicaSet/" in full


def test_a_run_without_an_upgrade_has_a_result_only_if_it_has_checks():
    stuck = [deployment(image="app:")]
    assert simulate(stuck).out.startswith("default  (")
    assert simulate(stuck, "--fail-on", "any").out.startswith(
        "FAILED (stuck, rejected, outage): 1 finding\n  stuck: Deployment/web"
    )
    assert simulate(stuck, "--fail-on", "outage").out.startswith(
        "PASSED (outage)\nfound by checks that are not selected:\n  stuck: Deployment/web"
    )


def test_a_failed_assertion_is_never_headed_passed():
    scenario = {"id": "a", "until": 5, "expect": [{"pods": {}, "count": 9}]}
    report = simulate([scenario, deployment()], "--fail-on", "rejected", "--markdown", "out.md")
    assert (report.code, report.data["passed"]) == (1, False)
    assert report.out.startswith("FAILED (rejected): 1 failed assertion\n")
    assert "- assertion: " in Path("out.md").read_text()


def test_the_page_opens_with_the_failed_checks_and_the_assumptions():
    pytest.importorskip("plotly")
    upgrade(*BROKEN, "--html", "out.html")
    top = Path("out.html").read_text(encoding="utf-8").partition('<div class="tiles">')[0]
    assert "<title>Upgrade of in.yaml</title>" in top
    assert '<h2 class="bad">FAILED (regression): 1 finding</h2>' in top
    assert "InvalidImageName" in top and "<li>assumed: probes succeed</li>" in top


FILES = [f"deploy/{number}.yaml" for number in range(40)]


@pytest.mark.parametrize(
    ("paths", "names"),
    [
        (FILES[:1], "deploy/0.yaml"),
        (["deploy"], "deploy"),
        (FILES, "deploy/0.yaml, deploy/1.yaml, deploy/2.yaml, ..."),
    ],
    ids=["a file", "a directory", "40 files"],
)
def test_the_summary_names_the_paths_that_were_passed(paths, names):
    for number, path in enumerate(FILES):
        save(path, [config_map(f"c{number}")])
    assert main(["simulate", *paths, "--markdown", "out.md"]) == 0
    summary = Path("out.md").read_text("utf-8").replace("`", "")
    assert f"\nSimulation of {names} (3 nodes" in summary


def test_the_summary_has_the_reasons_above_the_folded_details():
    for _ in range(2):  # it may replace itself
        assert upgrade(*BROKEN, "--markdown", "out.md").code == 1
    top, _, folded = Path("out.md").read_text().partition("<details>")
    assert "\n### kcm-lite: FAILED (regression): 1 finding\n" in top
    assert "\n- stuck: Deployment/web is stuck: " in top
    assert "- assumed: probes succeed\n" in folded and "- restarts: Deployment/web\n" in folded


def test_the_summary_replaces_no_other_file():
    Path("README.md").write_text("# Mine\n")
    assert upgrade(*BROKEN, "--markdown", "README.md").code == 2
    assert Path("README.md").read_text() == "# Mine\n"
    report = upgrade(*BROKEN, "--markdown", "out.json")
    assert "--json and --markdown: the two options cannot both write to out.json" in report.err


class Page(HTMLParser):
    def __init__(self, markdown):
        super().__init__()
        self.tags, self.text, self.prose, self._last = set(), "", "", ""
        self.feed(MarkdownIt().enable("strikethrough").render(markdown))

    def handle_starttag(self, tag, attrs):
        self.tags.add(tag)
        self._last = tag

    def handle_endtag(self, tag):
        self._last = ""

    def handle_data(self, data):
        self.text += data
        self.prose += data if self._last != "code" else ""


@pytest.mark.parametrize(
    "text",
    [
        "<img src=x> </details> <!--",
        "[a](b) ![a](b) *a* _a_ ~~a~~ &amp;",
        "`a ``b`` ` <b>",
        "@team #12 GH-12 :tada: $a$ https://a.example www.a.example",
    ],
)
def test_a_manifests_text_stays_text_in_the_summary(text):
    upgrade([deployment()], [deployment(image=f"a {text} a")], "--markdown", "out.md")
    page = Page(Path("out.md").read_text())
    assert page.tags == {"h3", "p", "ul", "li", "pre", "code", "details", "summary"}
    assert text in page.text
    assert not any(link in page.prose for link in ("@", "#", "GH-", ":tada", "$", "://", "www."))


def test_a_warning_is_not_folded_in_the_summary():
    hooked = [annotated(deployment(), {"argocd.argoproj.io/sync-wave": "1"})]
    upgrade(hooked, hooked, "--markdown", "out.md")
    assert "sync waves are ignored" in Path("out.md").read_text().partition("<details>")[0]


def kustomized(workload):
    resources = {"kind": "Kustomization", "resources": ["../base"], "namePrefix": "shop-"}
    base = {"kind": "Kustomization", "resources": ["web.yaml"]}
    files = {"deploy/kustomization.yaml": resources, "base/kustomization.yaml": base}
    return files | {"base/web.yaml": workload}


WEB = "deploy/web.yaml"
RECREATED = deployment(1, strategy={"type": "Recreate"})
PULL_REQUESTS = {
    "new image": ({WEB: deployment()}, {WEB: deployment(image="app:2")}, 0),
    "bad image": ({WEB: deployment()}, {WEB: deployment(image="app:")}, 1),
    "kustomization": (kustomized(deployment()), kustomized(deployment(image="app:2")), 0),
    "first": ({"other.yaml": {}}, {WEB: deployment()}, 0),
    "Recreate": ({WEB: RECREATED}, {WEB: container(RECREATED, image="app:2")}, 0),
}


@pytest.mark.parametrize(
    "case", chosen(PULL_REQUESTS, usual=["bad image", "kustomization", "first"])
)
def test_the_example_workflow_checks_a_pull_request(case, tmp_path):
    old, new, code = PULL_REQUESTS[case]
    example = ROOT / "examples/rollout_check"
    job = yaml.safe_load((example / "rollouts.yml").read_text())["jobs"]["dip"]
    if case == "kustomization":
        require("kubectl")
    check_out_merge(old, new, {})
    Path("test_rollouts.py").write_text((example / "test_rollouts.py").read_text())
    (summary := tmp_path / "summary").touch()
    env = job["env"] | {"RUNNER_TEMP": str(tmp_path / "runner")}
    env |= {"GITHUB_STEP_SUMMARY": str(summary), "PYTHONPATH": str(ROOT)}
    script = "\n".join(step["run"] for step in job["steps"] if "name" in step)
    script = script.replace("kcm-lite ", f'"{sys.executable}" -m kcm_lite ')
    script = script.replace("pytest ", f'"{sys.executable}" -m pytest ')
    done = subprocess.run(["sh", "-ec", script], env=os.environ | env, capture_output=True)
    assert done.returncode == code, (done.stdout, done.stderr)
    assert ("FAILED" if code else "PASSED") in summary.read_text()


def unfolded():
    return Path("out.md").read_text(encoding="utf-8").partition("<details>")[0]


def test_the_summary_does_not_fold_what_can_contradict_its_headline():
    old, summary = [deployment(1)], ("--markdown", "out.md")
    widget = edited(manifest("example.com/v1", "Widget"), "metadata", namespace="other")
    others = [service(selector={"app": "wbe"}), widget]
    for run in (partial(upgrade, old), simulate):
        assert run([*old, *others], *summary).code == 0
        assert "\n- Service/web has no endpoints" in unfolded()
        assert "\n- skipped, because the CRD is missing: Widget/a" in unfolded()
    upgrade(old, [deployment(1, image="app:2"), service(), config_map()], *summary)
    assert "\n- " not in unfolded()
