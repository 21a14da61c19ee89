"""Bad input never passes silently, stalls a run or starts a line of output."""

import json
import random
import re
import subprocess
import sys
import warnings
from pathlib import Path

import pytest

from kcm_lite.api.core import Container
from kcm_lite.api.custom import patterns
from kcm_lite.cli import main
from kcm_lite.sim.input import pattern as scenario_pattern
from kcm_lite.sim.kubelet.containers import command_result
from kcm_lite.sim.kubelet.shell.expansion import MAX_LENGTH
from tests.support.simulate import container, save, simulate

MAP = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}}
TEXT = json.dumps(MAP) + "\n"
WEB = {
    "apiVersion": "apps/v1",
    "kind": "Deployment",
    "metadata": {"name": "web"},
    "spec": {
        "selector": {"matchLabels": {"app": "web"}},
        "template": {
            "metadata": {"labels": {"app": "web"}},
            "spec": {"containers": [{"name": "c", "image": "a"}]},
        },
    },
}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    save("new/a.yaml", [MAP])


# ---- files


@pytest.mark.parametrize(
    "text",
    [
        TEXT + "---\nTODO add the Service\n",
        "TODO\n---\n" + TEXT,
        TEXT + "---\n- a\n",
        TEXT + "---\nreplicas: 3\n",
        TEXT + "---\napiversion: v1\nKind: Service\n",
        TEXT + "5\n",
        json.dumps({"apiVersion": "v1", "kind": "List", "items": [MAP, None]}),
        json.dumps([MAP]),
    ],
)
@pytest.mark.parametrize("path", ["new", "new/web.yaml"])
def test_a_file_with_a_manifest_is_read_whole_or_rejected(text, path):
    Path("new/web.yaml").write_text(text)
    report = simulate([MAP], "--apply", path)
    assert report.code == 2 and "new/web.yaml: document " in report.err


def test_a_broken_link_and_an_empty_path_are_errors():
    assert simulate([MAP], "--apply", "").code == 2
    Path("new/web.yaml").symlink_to("missing.yaml")
    assert "new/web.yaml: No such file" in simulate([MAP], "--apply", "new").err


def test_json_lists_everything_that_was_skipped():
    noted = {"list.yaml": "- a", "values.yaml": "a: 1", "empty.yaml": "# a"}
    routine = {"web.yaml.j2": TEXT, ".old/web.yaml": TEXT}
    for name, text in (noted | routine | {"base/kustomization.yaml": ""}).items():
        Path("new", name).parent.mkdir(exist_ok=True)
        Path("new", name).write_text(text)
    action = {"at": 1, "do": "apply", "files": ["new"]}
    for report in (
        simulate([MAP], "new"),
        simulate([MAP], "--apply", "new"),
        simulate([{"id": "x", "until": 2, "actions": [action]}]),
    ):
        paths = {Path(item["path"]).name for item in report.data["skipped"]}
        assert paths == {*noted, "base", "web.yaml.j2", ".old"}
        for name in (*noted, "base"):
            assert f"skipped new/{name}: " in report.out
            assert any(f"skipped new/{name}: " in note for note in report.data["notes"])


def test_the_lines_that_helm_prints_for_an_oci_chart_are_skipped_with_a_note(capsys):
    Path("h.yaml").write_text(f"Pulled: example.com/a:1\nDigest: sha256:00\n---\n{TEXT}")
    assert main(["simulate", "h.yaml"]) == 0
    assert 'skipped h.yaml: the "Pulled:" and "Digest:" lines' in capsys.readouterr().out


@pytest.mark.parametrize("text", ["", "# later\n", "---\n---\n", "null\n"])
def test_an_empty_scenario_is_an_error(text):
    Path("plan.yaml").write_text(text)
    report = simulate([MAP], "--scenario", "plan.yaml")
    assert report.code == 2 and 'no scenario found in "plan.yaml"' in report.err


# ---- limits


@pytest.mark.parametrize(
    "script",
    [
        lambda n: "true;" * n * 20,
        lambda n: "echo " + "$A" * n,
        lambda n: "echo " + "${A} " * n,
        lambda n: "echo " + "$(A)" * n,
    ],
)
def test_a_long_script_or_expansion_is_not_trivial(script):
    def result(n):
        env = [{"name": "A", "value": "x" * 100}]
        return command_result(Container(extra={"command": ["sh", "-c", script(n)], "env": env}))

    assert result(MAX_LENGTH // 110) == (0, 0)
    assert result(MAX_LENGTH // 99) is None


def matching(pattern, value):
    expect = [{"object": "ConfigMap/a", "path": "data.a", "matches": pattern}]
    objects = [MAP | {"data": {"a": value}}]
    return simulate([{"id": "x", "until": 5, "objects": objects, "expect": expect}])


def test_a_pattern_cannot_stall_a_run(monkeypatch):
    assert matching("^(a+)+$", "a" * 60 + "!").code == 1
    monkeypatch.setattr(patterns, "unavailable_warning", lambda: "not installed")
    assert matching("^(a+)+$", "aaa").code == 0
    monkeypatch.setattr(scenario_pattern, "TIMEOUT", 0.2)
    report = matching("^(a+)+$", "a" * 60 + "!")
    assert report.code == 2 and "expect[0].matches: matching took more than" in report.err


@pytest.mark.parametrize(
    ("pattern", "value"),
    [("^a$", "a\n"), (r"^\w$", "é"), ("^a{,2}$", "aa"), (r"(a)\1", "aa"), ("a(?!b)", "ac")],
)
def test_a_pattern_keeps_the_meaning_that_it_has_in_python(pattern, value):
    assert scenario_pattern.Pattern(pattern, "").search(value)
    assert not scenario_pattern.Pattern(pattern, "").search("ab")


@pytest.mark.filterwarnings("ignore::FutureWarning")
def test_re2_answers_only_where_it_agrees_with_python(monkeypatch):
    def no_processes(*args, **kwargs):
        raise OSError

    monkeypatch.setattr(scenario_pattern.subprocess, "check_output", no_processes)
    pieces = r"a b A . ^ $ * + ? | ( ) [ ] [^ - { } , 0 1 \b \B \s \w \d \A (?i) (?m) (?s) [:word:]"
    rng = random.Random(0)
    for _ in range(5000):
        pattern = "".join(rng.choices(pieces.split(), k=rng.randint(1, 6)))
        value = "".join(rng.choices("aab1 \n\vé{}]", k=rng.randint(0, 4)))
        try:
            expected = re.search(pattern, value) is not None
        except re.error:
            continue
        assert scenario_pattern.Pattern(pattern, "").search(value) == expected, (pattern, value)


# ---- output

FORGED = "a:1\n::error::forged\u2028\u202e"
ROLE = {"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole"}


@pytest.mark.parametrize(
    "new",
    [
        container(WEB, image=FORGED + "a"),
        container(WEB, env=[{"name": "A", "value": FORGED}]),
        container(WEB, **{FORGED: 1}),
        ROLE | {"metadata": {"name": FORGED}},
        MAP | {"data": {FORGED: "a"}},
        {"apiVersion": "a.example.com/v1", "kind": "::error::forged", "metadata": {"name": "a"}},
    ],
)
@pytest.mark.parametrize("options", [(), ("--all",)])
def test_a_value_cannot_start_a_line(new, options):
    old = container(WEB, env=[{"name": "A", "value": "a"}])
    options += ("--explain", "deployment/web", "--fail-on", "any")
    report = simulate([old], "--apply", save("new.yaml", [new]), *options)
    text = report.out + report.err
    assert "forged" in text and not re.search(r"^\s*::|[\u2028\u202e]", text, re.MULTILINE)


@pytest.mark.slow
def test_a_skipped_cel_rule_is_a_note():
    rule = "(" * 60 + "true" + ")" * 60
    schema = {"type": "object", "x-kubernetes-validations": [{"rule": rule}]}
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}
    crd = {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": "boxes.example.com"},
        "spec": {
            "group": "example.com",
            "scope": "Namespaced",
            "names": {"kind": "Box", "plural": "boxes"},
            "versions": [version],
        },
    }
    with warnings.catch_warnings(action="error"):
        report = simulate([crd, MAP | {"apiVersion": "example.com/v1", "kind": "Box"}])
    assert "kcm-lite skipped the CEL" in report.out
    assert any("kcm-lite skipped the CEL" in note for note in report.data["notes"])
    command = [sys.executable, "-m", "kcm_lite.cli", "controller-manager", "--cluster=in.yaml"]
    err = subprocess.run(command, capture_output=True, text=True, check=True).stderr
    assert "skipped the CEL" in err and ".py" not in err
