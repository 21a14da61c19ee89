"""The reference pages are complete, and the scenario and fault guides work as written."""

import json
import re
from collections import defaultdict

import pytest

from kcm_book.reference import manual, scenario_format
from kcm_lite import cli, workload
from kcm_lite.cli.controllermanager import OwnFlags
from kcm_lite.manager.flags import flags_of
from kcm_lite.manager.options import new_options
from kcm_lite.sim.faults.types import KINDS
from kcm_lite.testing import plugin
from tests.support import guides

pytestmark = pytest.mark.slow

JSON_TYPES = {
    bool: "boolean",
    int: "number",
    float: "number",
    str: "string",
    list: "array",
    dict: "object",
    type(None): "null",
}
EVERY_REPORT = """
id: report
until: 100
kubelet: {initialRestartCount: 1, overrides: [{match: {owner: Job/done}, exit: {after: 1}}]}
objects:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: web}
  spec: &web
    selector: {matchLabels: {app: web}}
    template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: a}]}}
- {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: *web}
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata: {name: pending}
  spec:
    selector: {matchLabels: {app: pending}}
    template:
      metadata: {labels: {app: pending}}
      spec: {nodeSelector: {pool: none}, containers: [{name: c, image: a}]}
- apiVersion: batch/v1
  kind: Job
  metadata: {name: done}
  spec: &job {template: {spec: {restartPolicy: Never, containers: [{name: c, image: a}]}}}
- {apiVersion: batch/v1, kind: Job, metadata: {name: running}, spec: *job}
- apiVersion: batch/v1
  kind: CronJob
  metadata: {name: cron}
  spec: {schedule: "* * * * *", jobTemplate: {spec: *job}}
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  metadata: {name: web}
  spec: {maxReplicas: 3, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}}
actions:
- {at: 10, do: setImage, kind: Deployment, name: web, image: b}
- {at: 30, do: deletePod, pick: all, selector: {app: web}}
- {at: 40, do: drain, node: 1}
expect:
- {object: Deployment/web, verdict: complete}
"""


def page(name):
    return manual.expand((guides.BOOK / name).read_text(encoding="utf-8"))


def by_heading(text, level):
    _, *parts = re.split(rf"^{level} (.+)\n", text, flags=re.MULTILINE)
    return dict(zip(parts[::2], parts[1::2], strict=True))


@pytest.mark.parametrize(
    "name", ["guides/write_a_scenario.md", "guides/inject_faults.md", "reference/scenario_file.md"]
)
def test_the_commands_work_as_shown(name, tmp_path):
    guides.follow(name, tmp_path)


@pytest.mark.parametrize(
    "session", ["$ echo a\nb", "$ echo a b\na", "$ false", "$ true\n$ echo $?\n1"]
)
def test_a_guide_with_the_wrong_output_or_exit_status_fails(session, tmp_path):
    (tmp_path / "guide.md").write_text(f"```console\n{session}\n```\n", encoding="utf-8")
    with pytest.raises(AssertionError, match=r"The guide shows|exit status"):
        guides.follow(tmp_path / "guide.md", tmp_path)


def test_the_fault_guide_lists_every_fault():
    assert set(re.findall(r"^\| \[`(\w+)`", page("guides/inject_faults.md"), re.MULTILINE)) == set(
        KINDS
    )


def test_the_scenario_reference_shows_every_description():
    text = page("reference/scenario_file.md")
    for section in scenario_format.sections(scenario_format.descriptions()).values():
        assert section.description in text
        for key in section.keys:
            assert f"`{key.name}`\n: {key.description}" in text


def test_the_cli_reference_describes_every_flag():
    sections = by_heading(page("reference/command_line.md"), "##")
    for name, parser in manual._subparsers().choices.items():
        flags = set(re.findall(r"--([\w-]+)", parser.format_usage()))
        if name == "controller-manager":
            every = flags_of(new_options()) | flags_of(OwnFlags())
            flags = {flag for flag in every if not every[flag].setting.hidden}
        entries = re.findall(r"\n`(?:-\w, )?--([\w-]+).*\n: .*\w", sections[f"kcm-lite {name}"])
        assert set(entries) == flags


def test_the_pytest_reference_describes_every_fixture():
    sections = by_heading(page("reference/pytest_plugin.md"), "##")
    for name in (name for name in vars(plugin) if name.startswith("kcm_")):
        assert name in sections["Fixtures"]
        if name not in ("kcm_shared", "kcm_namespace"):  # an ini setting configures these
            assert name in sections["Markers"] and name in sections["Options"]
    assert "kcm_shared" in sections["Options"]
    assert not hasattr(plugin, "pytest_addoption"), "the page says that there are no flags"


def test_the_json_reference_matches_real_output(tmp_path, capsys):
    documented = {
        title: keys
        for title, text in by_heading(page("reference/json_output.md"), "##+").items()
        if (keys := dict(re.findall(r"\n`(\w+)` \((.+)\)\n: \S", text)))
    }
    seen = defaultdict(set)

    def compare(value, *titles):
        types = {key: (title, t) for title in titles for key, t in documented[title].items()}
        assert {k for k, (_, t) in types.items() if "optional" not in t} <= value.keys()
        for key, item in value.items():
            assert key in types, f"{key} is not documented under {titles}"
            title, expected = types[key]
            assert expected == "any" or JSON_TYPES[type(item)] in expected, key
            seen[title].add(key)
            if key == "verdicts":
                for verdict in item:
                    kind = verdict["subject"].partition("/")[0]
                    if kind in ("StatefulSet", "DaemonSet"):  # the page refers to Deployment's keys
                        shared = [*documented["Deployment"]]
                        shared = ["started", "finished", "seconds", *shared[shared.index("peak") :]]
                        assert {"seconds", "peak"} <= verdict.keys()
                        verdict = {k: v for k, v in verdict.items() if k not in shared}
                    compare(verdict, key, kind if kind in documented else "Other workloads")
            elif key in documented:
                for child in item if isinstance(item, list) else [item]:
                    compare(child, key)

    (tmp_path / "report.yaml").write_text(EVERY_REPORT, encoding="utf-8")
    upgrade = ["example:web", "--apply", "example:deployment", "--nodes=1", "--do=upgradeNodes"]
    for arguments in (
        [str(tmp_path / "report.yaml")],
        ["example:deployment", "--until=1"],
        ["example:web", "--fail-ready=100%"],
        upgrade,
        [*upgrade, "--apply-with=helm"],
    ):
        assert cli.main(["simulate", *arguments, "--json", "-"]) == 0
        compare(json.loads(capsys.readouterr().out), "Top-level keys")
    dump = workload("Job", "work") | {"metadata": {"name": "work", "uid": "1"}, "status": {}}
    (tmp_path / "dump.json").write_text(json.dumps(dump), encoding="utf-8")
    assert cli.main(["simulate", str(tmp_path / "dump.json"), "--fail-on=stuck", "--json=-"]) == 3
    compare(json.loads(capsys.readouterr().out), "Top-level keys")
    assert seen == {title: set(keys) for title, keys in documented.items()}
