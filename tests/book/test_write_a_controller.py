"""The guide *Write a controller* works as written, and so does the top of the API page."""

import re
import signal
import subprocess
import sys
from collections import defaultdict
from importlib import import_module
from itertools import product

import pytest
import yaml

from kcm_lite import Sandbox, workload
from kcm_lite.mini import API_VERSIONS, Controller, Informer, run
from tests.fidelity.controllers.managers import MINI_RULES
from tests.support import guides
from tests.support.controlplane import control_plane
from tests.support.notebooks import read
from tests.support.programs import require

pytestmark = pytest.mark.slow

PAGE = "guides/write_a_controller.ipynb"
CELLS = [c.source for c in read("guides/write_a_controller").cells if c.cell_type == "code"]


@pytest.fixture
def folder(tmp_path):
    (tmp_path / "budgets.py").write_text(CELLS[0], encoding="utf-8")
    return tmp_path


def test_the_controller_is_short_and_its_examples_show_what_the_text_says():
    assert len(CELLS[0].splitlines()) <= 40
    output = subprocess.check_output([sys.executable, "-c", "\n".join(CELLS)], text=True)
    assert re.findall(r"web +N/A +(\d) +\1", output) == ["1", "2"] and "No resources" in output
    requests = dict.fromkeys(re.findall(r"(\w+) +(\d{3})\n", output))
    assert list(requests) == [("POST", "200"), ("POST", "409"), ("PUT", "200"), ("PUT", "409")]
    assert "'maxUnavailable': 2" in output


def test_a_percentage_changes_the_budget_and_a_typo_does_not_delete_it(monkeypatch):
    monkeypatch.setitem(API_VERSIONS, "PodDisruptionBudget", "")  # to remove it afterward
    exec(CELLS[0], names := {})
    with Sandbox().start(run, names["configure"]()) as sandbox:
        for text, expected in [("0", 0), ("25%", "25%"), ("2x", "25%")]:
            deployment = workload("Deployment", "web")
            deployment["metadata"]["annotations"] = {"example.com/max-unavailable": text}
            sandbox.apply(deployment)
            sandbox.run_for(10)
            assert sandbox.read("poddisruptionbudget/web")["spec"]["maxUnavailable"] == expected


def test_the_api_page_has_the_rules_with_which_the_three_controllers_pass_their_stories():
    (text,) = [
        t for language, t in guides.blocks("reference/api/small_manager.md") if language == "yaml"
    ]
    shown = {
        each
        for rule in yaml.safe_load(text)["rules"]
        for each in product(rule["apiGroups"], rule["resources"], rule["verbs"])
    }
    for group, resources, verbs in MINI_RULES:
        assert set(product([group], resources.split(), verbs.split())) <= shown


def test_the_files_and_commands_work(folder):
    guides.follow(PAGE, folder)


@pytest.mark.full
def test_the_command_works_on_a_real_api_server(folder):
    require("kubectl")
    for step in guides.steps(PAGE):
        if isinstance(step, guides.File):
            step.run(folder)
    session = next(text for _, text in guides.blocks(PAGE) if "kubectl annotate" in text)
    command = [sys.executable, "command.py", "--kubeconfig", "kubeconfig"]
    with control_plane(folder), subprocess.Popen(command, cwd=folder) as controller:
        try:
            script = session.replace("demo.kubeconfig", "kubeconfig")
            guides.Command(f"set -e\n{script}", "... web N/A 2 ...").run(folder)
        finally:
            controller.send_signal(signal.SIGTERM)
        assert controller.wait(60) == 0


@pytest.mark.parametrize(
    ("file", "namespace"),
    [
        pytest.param("cluster-role.yaml", "kube-public", marks=pytest.mark.full),
        ("role.yaml", "team-a"),
    ],
)
def test_the_roles_work_as_printed(folder, file, namespace):
    require("kubectl")
    for step in guides.steps(PAGE):
        if isinstance(step, guides.File):
            step.run(folder)
    session = next(text for _, text in guides.blocks(PAGE) if f"-f {file}" in text)
    setup, flags = session.split("python command.py")
    use = next(text for _, text in guides.blocks(PAGE) if "kubectl annotate" in text)
    use = use.replace("kubectl ", f"kubectl -n {namespace} ").replace("demo.", "")
    use += f"""
        kubectl -n {namespace} annotate deployment web --overwrite example.com/max-unavailable=3
        kubectl -n {namespace} wait pdb/web --for=jsonpath={{.spec.maxUnavailable}}=3
        kubectl -n {namespace} annotate deployment web example.com/max-unavailable-
        kubectl -n {namespace} wait pdb/web --for=delete
    """
    command = [sys.executable, "command.py", *flags.replace("\\", "").split()]
    with control_plane(folder, "--enable-admission-plugins=OwnerReferencesPermissionEnforcement"):
        guides.Command(f"set -e\ncp kubeconfig demo.kubeconfig\n{setup}", "").run(folder)
        with subprocess.Popen(command, cwd=folder, stderr=subprocess.PIPE, text=True) as controller:
            try:
                guides.Command(f"set -e\n{use}", "... web N/A 2 ...").run(folder)
            finally:
                controller.send_signal(signal.SIGTERM)
            log = controller.communicate(timeout=60)[1]
    assert controller.returncode == 0 and "Released the Lease" in log and "forbidden" not in log


def test_the_top_of_the_api_page_has_real_names_and_all_that_the_guide_uses():
    page = (guides.BOOK / "reference/api/small_manager.md").read_text(encoding="utf-8")
    names = re.findall(r"(?m)^\| `(\w+).*?` \| \[`(\w+)`\]", page)
    attributes = re.findall(r"(?m)^\| `(controller|informer)\.(\w+)`", page)
    assert len(names) >= 10 and len(attributes) >= 5
    for name, module in names:
        assert hasattr(import_module(f"kcm_lite.mini.{module}"), name)
    used = set(re.findall(r"\bmini\.(\w+)", "\n".join(CELLS)))
    assert len(used) >= 5 and used <= {name for name, _ in names}
    controller = Controller(None, defaultdict(Informer), "Pod", None)
    for owner, name in attributes:
        assert hasattr(controller if owner == "controller" else Informer(), name)
