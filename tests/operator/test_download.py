"""The project has the reader's names, and an ordinary edit never breaks it silently."""

import subprocess
import sys
import zipfile
from dataclasses import replace

import pytest
import yaml

from kcm_lite._workbook.cells import CellError, read_cells
from kcm_lite._workbook.upgrade import released_cells
from kcm_lite.notebook import download_manager, download_project
from kcm_lite.notebook._chapters import download, library, wheel
from tests.book import guides
from tests.support.controlplane import control_plane
from tests.support.operator import add_unrelated_config_maps, install, running
from tests.support.project import unpack
from tests.support.usage import peak_megabytes

NAMES = {"name": "shop", "group": "web.acme.test", "namespace": "platform"}


@pytest.fixture
def project(tmp_path, monkeypatch):
    """Download and unpack the project, after adding text to some cells."""

    def build(added=None, cells=None, **names):
        cells = [
            replace(cell, source=f"{cell.source}\n{(added or {}).get(cell.id, '')}".rstrip())
            for cell in cells or read_cells()
        ]
        monkeypatch.setattr(download, "reader_cells", lambda: cells)
        return unpack(download_project(tmp_path, **names), tmp_path)

    monkeypatch.setattr(library, "build", bytes)
    return build


def python(folder, *arguments):
    result = subprocess.run(
        [sys.executable, *arguments], cwd=folder, capture_output=True, text=True
    )
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


@pytest.mark.slow
def test_a_renamed_project_has_no_other_names_and_passes_its_tests(project, capsys):
    folder = project(**NAMES)
    text = "".join(path.read_text() for path in folder.rglob("*") if path.is_file())
    assert folder.name == "shop" and "Warning" not in capsys.readouterr().out
    assert "example.com" not in text and "my-operator" not in text.replace("f:my-operator/", "")
    assert "kubectl -n platform create token shop" in text
    python(folder, "-m", "pytest", "-k", "not no_crash")


def test_the_names_default_to_those_on_the_page(project):
    assert project({"operator-names": 'OPERATOR = "mine"'}).name == "mine"


def test_a_readers_text_is_not_renamed_but_reported(project, capsys):
    folder = project({"website-record": 'MINE = "example.com/mine"'}, **NAMES)
    assert "example.com/mine" in (folder / "my_manager/website.py").read_text()
    assert "website.py still has the name example.com" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("argument", "values"),
    [
        ("name", ["", "../x", "Shop", "a" * 64, "admin", "kcm-lite", "no", 7, 'a"', "a\n"]),
        ("group", ["shop", "a..b", "x.k8s.io", "1.5", "a/b.c"]),
        ("namespace", ["", "a.b", "123", "true"]),
    ],
)
def test_an_unusable_name_is_rejected(project, tmp_path, argument, values):
    for value in values:
        with pytest.raises(ValueError, match=f"^{argument}: got .*; .*(use|choose)"):
            project(**{argument: value})
    assert not any(tmp_path.iterdir())


def test_only_manifests_become_files(project):
    added = 'IMAGE = "x"\nLABELS = "app: x"\nBRACE = "{"\nMONITOR = "apiVersion: v1\\nkind: Extra"'
    files = sorted(path.stem for path in project({"website-crd": added}).glob("manifests/*"))
    assert files == ["1-crd", "2-rbac", "3-deployment", "monitor"]


@pytest.mark.parametrize(
    ("added", "message"),
    [
        ("del RBAC", r"no string named RBAC.*2-rbac\.yaml"),
        ('RBAC += "a: b: c"', "RBAC in manifests.py is not a valid manifest .*line 4"),
        ('MORE = "kind: Secret"', "MORE .* without an apiVersion"),
        ('MORE = "{apiVersion: <group>/v1, kind: A}"', "does not call with_names"),
    ],
)
def test_a_broken_manifest_is_rejected(project, added, message):
    with pytest.raises(CellError, match=message):
        project({"operator-rbac": added})


@pytest.mark.parametrize(
    "added", ["from .manifests import CRD", "def crd():\n    from . import manifests"]
)
def test_the_operator_can_import_its_manifests(project, added):
    python(project({"website-record": added}), "-c", "from my_manager import manifests, website")


def test_an_import_for_its_side_effect_is_kept_and_a_new_dependency_is_named(project, capsys):
    folder = project({"website-record": "import msgspec.json\nfrom . import job"})
    source = (folder / "my_manager/website.py").read_text()
    assert "import msgspec.json\n" in source and "from . import job\n" in source
    assert "imports msgspec" in capsys.readouterr().out


def test_a_cell_without_the_books_corrections_is_named(project, capsys):
    project(cells=[released_cells(2)[c.id] if c.id == "ensure" else c for c in read_cells()])
    assert "<chapter 8, cell ensure> lacks the book's latest" in capsys.readouterr().out


def test_a_download_does_not_hide_an_installed_package(project, tmp_path):
    def loaded():
        return {name: module for name, module in sys.modules.items() if "my_manager" in name}

    before = loaded()
    project()
    assert zipfile.is_zipfile(download_manager(tmp_path)) and loaded() == before


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="it reads /proc")
def test_on_a_real_server_with_100_mb_of_other_config_maps(project, tmp_path):
    folder = project(**NAMES)
    website = "/apis/web.acme.test/v1/namespaces/default/websites/blog"
    child, merge = (
        "/api/v1/namespaces/default/configmaps/blog",
        {"Content-Type": "application/merge-patch+json"},
    )
    with control_plane(tmp_path) as api:
        kubeconfig = install(api, folder)
        add_unrelated_config_maps(api, 200, 500_000)
        example = yaml.safe_load((folder / "example.yaml").read_text())
        api.request("POST", website.removesuffix("/blog"), example)
        flags = "--kubeconfig", kubeconfig, "--log-level=debug"
        with running(folder, kubeconfig, "my_manager.operator", *flags) as process:
            api.wait_for(website, lambda response: "RollingOut" in response.text)
            api.request("PATCH", child, {"metadata": {"labels": None}, "data": None}, merge)
            api.wait_for(child, lambda response: "Hello" in response.text)
            api.request("PATCH", website, {"spec": {"pages": {"docs/a.html": ""}}}, merge)
            for path in website, "/api/v1/namespaces/default/events":
                api.wait_for(path, lambda response: "a valid config key" in response.text)
            api.request("DELETE", website)
            api.wait_for(website, lambda response: response.status == 404)
            assert peak_megabytes(process.pid) < 64 * 2**20 / 1e6
    log = (folder / "operator.log").read_text()
    assert f"INFO PATCH {child}\n" in log and "DEBUG Syncing Website default/blog\n" in log
    assert "forbidden" not in log and "Traceback" not in log


@pytest.mark.slow
def test_without_the_list_rule_the_leader_exits_and_releases_its_lease(project, tmp_path):
    folder = project({"start-filtered-informers": "CACHE_SYNC_TIMEOUT = 2"})
    rules = folder / "manifests/2-rbac.yaml"
    rules.write_text(rules.read_text().replace("list, ", ""))
    lease = "/apis/coordination.k8s.io/v1/namespaces/my-operator/leases/my-operator"
    with control_plane(tmp_path) as api:
        kubeconfig = install(api, folder)
        command = "my_manager.operator", "--kubeconfig", kubeconfig
        with running(folder, kubeconfig, *command) as process:
            assert process.wait(120) == 2
        assert not api.request("GET", lease).json()["spec"].get("holderIdentity")
    last = (folder / "operator.log").read_text().splitlines()[-1]
    assert last.startswith("error: the Website cache did not sync") and "cannot list" in last


@pytest.mark.slow
def test_the_readmes_outside_service_leaks_a_record_until_it_is_fixed(project):
    folder = project()
    (code,) = [text for _, text in guides.blocks(folder / "README.md") if "FakeDNS" in text]
    (path := folder / "tests/test_dns.py").write_text(code)
    with pytest.raises(AssertionError, match=r"dns\.records/\* is extra"):
        python(folder, "-m", "pytest", path)
    path.write_text(code.replace("return dns.create", "return dns.find(host) or dns.create"))
    python(folder, "-m", "pytest", path)


@pytest.mark.slow
def test_the_new_operator_takes_over_from_the_released_one(project, tmp_path):
    new, old = project(), tmp_path / "old"
    (old / "my_manager").mkdir(parents=True)
    for name, content in wheel.package_files(list(released_cells(2).values())).items():
        (old / name).write_bytes(content)
    website = "/apis/example.com/v1/namespaces/default/websites/blog"
    deployment = "/apis/apps/v1/namespaces/default/deployments/blog"
    record = "/api/v1/namespaces/my-operator/configmaps/default.blog"
    with control_plane(tmp_path) as api:
        kubeconfig = install(api, new)
        command = "my_manager.operator", "--kubeconfig", kubeconfig, "--leader-elect=false"
        api.request(
            "POST",
            website.removesuffix("/blog"),
            yaml.safe_load((new / "example.yaml").read_text()),
        )
        with running(old, kubeconfig, *command):
            api.wait_for(record, lambda response: "my-operator/fingerprint" in response.text)
        before = api.request("GET", deployment).json()["spec"]
        with running(new, kubeconfig, *command):
            api.wait_for(record, lambda response: "my-operator/fingerprint" not in response.text)
            assert api.request("GET", deployment).json()["spec"] == before
            patch = {"spec": {"pages": {"about.html": None}}}
            api.request("PATCH", website, patch, {"Content-Type": "application/merge-patch+json"})
            api.wait_for(
                "/api/v1/namespaces/default/configmaps/blog", lambda r: "about" not in r.text
            )
    assert "WARNING" not in (new / "operator.log").read_text()
