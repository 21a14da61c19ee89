"""A project's manifests define a namespace only if it can be nobody else's."""

import os
import re
import subprocess
import sys
from dataclasses import replace

import pytest
import yaml

from kcm_lite.notebook.downloads import library, project
from kcm_lite.workbook import editions
from kcm_lite.workbook.cells import read_cells
from tests.support.programs import require
from tests.support.project import sh_blocks, unpack
from tests.support.small_chapters import edition
from tests.support.trials import evenly_spaced, marked

pytestmark = pytest.mark.slow

RENAMABLE = [e.release for e in editions.released() if any(c.module == "names" for c in e.cells)]
RELEASES = [None, *evenly_spaced(RENAMABLE, usual=2)]
POD_SECURITY = "pod-security.kubernetes.io/enforce"


@pytest.fixture
def build(tmp_path, monkeypatch):
    def run(release=None, cells=None, warn=lambda text: None, **names):
        own = edition(release) if release else None
        cells = cells or (own.cells if own else read_cells())
        return unpack(project.build(cells, tmp_path, warn, own, **names), tmp_path)

    monkeypatch.setattr(library, "build", bytes)
    return run


def kinds(folder):
    texts = [path.read_text() for path in sorted(folder.glob("manifests/*"))]
    return [obj["kind"] for text in texts for obj in yaml.safe_load_all(text)]


@pytest.mark.parametrize("release", RELEASES)
@pytest.mark.parametrize("names", [{"namespace": "team"}, {"name": "shop"}], ids=str)
def test_only_the_default_project_has_a_namespace(build, release, names):
    default = build(release)
    expected = kinds(default)
    assert "kubectl create namespace my-operator\n" not in (default / "README.md").read_text()
    expected.remove("Namespace")
    folder = build(release, **names)
    assert kinds(folder) == expected
    readme, namespace = (folder / "README.md").read_text(), names.get("namespace", "my-operator")
    assert readme.count(f"create namespace {namespace}\nkubectl apply -f manifests/") == 2
    assert not re.search(r"deletes the namespace|remove the Namespace", readme)


@pytest.mark.parametrize("release", marked(RELEASES, usual=[None]))
def test_the_projects_tests_pass_without_the_namespace(build, release):
    folder = build(release, namespace="team")
    selection = "not test_manager and not crash and not image and not edit"
    command = [sys.executable, "-m", "pytest", "-k", selection]
    result = subprocess.run(command, cwd=folder, capture_output=True, text=True)
    assert result.returncode == 0, result.stdout


def test_a_namespace_that_the_reader_has_edited_is_reported_and_their_others_stay(build):
    text = "---\n".join(
        f"apiVersion: v1\nkind: Namespace\nmetadata: {{name: {name}, labels: {{a: b}}}}\n"
        for name in ("records", "team")
    )
    cells = [
        replace(cell, source=f"{cell.source}\nRBAC = {text!r}")
        if cell.id == "website-crd"
        else cell
        for cell in read_cells()
    ]
    warnings = []
    folder = build(cells=cells, warn=warnings.append, namespace="team")
    assert (folder / "manifests/2-rbac.yaml").read_text() == text.partition("---")[0]
    assert len(warnings) == 1 and "lacks your edited Namespace team" in warnings[0]


@pytest.mark.parametrize("exists", [True, False])
def test_the_readmes_commands_leave_the_namespace_alone(build, control_plane, tmp_path, exists):
    name = "shared-team" if exists else "new-team"
    folder = build(name=name, group=f"{name}.test", namespace=name)
    path = os.pathsep.join([str(require("kubectl").parent), os.defpath])
    env = {"PATH": path, "HOME": str(tmp_path), "KUBECONFIG": str(control_plane.kubeconfig)}

    def run(script, **options):
        command = ["sh", "-ec", script]
        return subprocess.check_output(command, cwd=folder, env=env, text=True, **options)

    if exists:
        metadata = {"name": name, "labels": {POD_SECURITY: "restricted"}}
        namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": metadata}
        run("kubectl apply -f -", input=yaml.safe_dump(namespace))
    procedures = [text for text in sh_blocks(folder / "README.md") if "kubectl apply" in text]
    assert len(procedures) == 2
    for text in procedures:
        run("\n".join(re.findall(r"(?m)^kubectl (?:get|create|apply) .*", text)))
    run(f"kubectl -n {name} get deployment/{name}")
    run("kubectl delete -f manifests/ --wait=false")
    metadata = control_plane.request("GET", f"/api/v1/namespaces/{name}").json()["metadata"]
    assert "deletionTimestamp" not in metadata
    assert metadata["labels"].get(POD_SECURITY) == ("restricted" if exists else None)


def test_each_run_of_the_readmes_steps_deploys_its_own_build(build, control_plane, tmp_path):
    folder = build(name="twice", group="twice.test", namespace="twice")
    path = os.pathsep.join([str(require("kubectl").parent), os.defpath])
    env = {"PATH": path, "HOME": str(tmp_path), "KUBECONFIG": str(control_plane.kubeconfig)}
    (steps,) = (text for text in sh_blocks(folder / "README.md") if "docker build" in text)
    steps = steps.partition("kubectl -n")[0]  # this control plane runs no pods
    for time in "1", "2":
        fakes = f'date() {{ echo {time}; }}; docker() {{ echo "$3" > built; }}; kind() {{ :; }}'
        subprocess.run(["sh", "-ec", f"{fakes}\n{steps}"], cwd=folder, env=env, check=True)
        url = "/apis/apps/v1/namespaces/twice/deployments/twice"
        deployment = control_plane.request("GET", url).json()
        (container,) = deployment["spec"]["template"]["spec"]["containers"]
        assert container["image"] == (folder / "built").read_text().strip()
        assert deployment["metadata"]["generation"] == int(time)
