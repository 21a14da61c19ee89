"""The operator takes over from each released one, as the changelog describes."""

import re
import shutil

import pytest
import yaml

from kcm_lite.notebook.downloads import library, project, wheel
from kcm_lite.notebook.package import toolkit
from kcm_lite.workbook.cells import read_cells
from tests.support import guides
from tests.support.controlplane import control_plane
from tests.support.operator import install, running
from tests.support.project import unpack
from tests.support.small_chapters import edition, tried_operators

pytestmark = pytest.mark.slow

WEBSITE = "/apis/example.com/v1/namespaces/default/websites/blog"
DEPLOYMENT = "/apis/apps/v1/namespaces/default/deployments/blog"
PAGES = "/api/v1/namespaces/default/configmaps/blog"
RECORD = "/api/v1/namespaces/my-operator/configmaps/default.blog"
MERGE = {"Content-Type": "application/merge-patch+json"}


def write_operator(release, folder):
    (folder / "my_manager").mkdir(parents=True)
    for name, content in wheel.package_files(edition(release).cells).items():
        (folder / name).write_bytes(content)
    for module, text in toolkit.sources(toolkit.folder_of(edition(release))).items():
        (folder / f"my_manager/{module}.py").write_text(text, encoding="utf-8")


def install_with_example(api, folder):
    """Install a project's manifests and its example Website, and return its kubeconfig."""
    kubeconfig = install(api, folder)
    example = yaml.safe_load((folder / "example.yaml").read_text())
    api.request("POST", WEBSITE.removesuffix("/blog"), example)
    return kubeconfig


def running_operator(folder, kubeconfig):
    command = "my_manager.operator", "--kubeconfig", kubeconfig, "--leader-elect=false"
    return running(folder, kubeconfig, *command)


@pytest.mark.full
def test_the_files_that_fix_prune_work_in_the_release_that_needs_them(tmp_path, monkeypatch):
    monkeypatch.setattr(library, "build", bytes)
    new, old = unpack(project.build(read_cells(), tmp_path), tmp_path), tmp_path / "old"
    write_operator("7af2e49b", old)
    changelog = (guides.BOOK.parent / "CHANGELOG.md").read_text(encoding="utf-8")
    steps = changelog.partition("### Replace owners.py")[2].partition("###")[0]
    for name in re.findall(r"`(\w+\.py)`", steps):
        shutil.copy(new / "my_manager" / name, old / "my_manager")
    assert "keep is an iterator" in (old / "my_manager/owners.py").read_text()

    with control_plane(tmp_path) as api:
        kubeconfig = install_with_example(api, new)
        with running_operator(old, kubeconfig):
            api.wait_for(WEBSITE, lambda response: "RollingOut" in response.text)
            api.wait_for(RECORD, lambda response: response.status == 200)
            api.request("DELETE", WEBSITE)
            api.wait_for(RECORD, lambda response: response.status == 404)


@pytest.mark.parametrize("release", tried_operators())
def test_no_pod_restarts_and_every_object_is_ours(release, tmp_path, monkeypatch):
    monkeypatch.setattr(library, "build", bytes)
    new, old = unpack(project.build(read_cells(), tmp_path), tmp_path), tmp_path / "old"
    write_operator(release, old)
    with control_plane(tmp_path) as api:
        kubeconfig = install_with_example(api, new)
        with running_operator(old, kubeconfig):
            api.wait_for(RECORD, lambda response: response.status == 200)
        before = api.request("GET", DEPLOYMENT).json()["spec"]
        metadata = {"name": "theirs", "annotations": {"my-operator/fingerprint": "1"}}
        stranger = api.create({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata})
        if release == "937e4b2":
            guides.follow("../CHANGELOG.md", new, {"KUBECONFIG": str(kubeconfig)})
        assert "labels" not in api.request("GET", stranger).json()["metadata"]

        api.request("PATCH", f"{WEBSITE}/status", {"status": {"conditions": None}}, MERGE)
        with running_operator(new, kubeconfig):
            api.wait_for(WEBSITE, lambda response: "RollingOut" in response.text)
            api.wait_for(RECORD, lambda response: "Website default/blog" in response.text)
            assert api.request("GET", DEPLOYMENT).json()["spec"] == before
            api.request("PATCH", WEBSITE, {"spec": {"pages": {"about.html": None}}}, MERGE)
            api.wait_for(PAGES, lambda response: "about" not in response.text)
            api.request("DELETE", WEBSITE)
            api.wait_for(RECORD, lambda response: response.status == 404)
    assert "WARNING" not in (new / "operator.log").read_text()
