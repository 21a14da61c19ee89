"""The project has the reader's names, and an ordinary edit never breaks it silently."""

import os
import re
import subprocess
import sys
import time
import zipfile
from dataclasses import replace
from datetime import UTC, datetime, timedelta, timezone

import pytest
import yaml

from kcm_lite.notebook import download_manager, download_project
from kcm_lite.notebook.downloads import download, library
from kcm_lite.notebook.downloads.names import completed
from kcm_lite.notebook.package import toolkit
from kcm_lite.workbook.cells import Cell, CellError, read_cells
from kcm_lite.workbook.workbook import Workbook
from tests.support import guides
from tests.support.controlplane import control_plane
from tests.support.definitions import replaced
from tests.support.notebooks import read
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
        monkeypatch.setattr(download, "reader_workbook", lambda *_: Workbook(cells, read_cells()))
        return unpack(download_project(tmp_path, **names), tmp_path)

    monkeypatch.setattr(library, "build", bytes)
    return build


def with_download_cell(source):
    return [
        replace(cell, source=source) if cell.id == "operator-download" else cell
        for cell in read_cells()
    ]


@pytest.mark.slow
def test_the_download_of_page_9_has_the_names_from_page_8(project):
    arguments = ", ".join(f"{argument}={value!r}" for argument, value in NAMES.items())
    cells = with_download_cell(f"project = download_project({arguments})")
    (last,) = (cell for cell in cells if cell.id == "reliable-download")
    namespace = {"download_project": lambda **names: project(cells=cells, **names)}
    exec(last.source, namespace)
    folder = namespace["project"]
    assert folder.name == "shop"
    assert "group: web.acme.test" in (folder / "manifests/1-crd.yaml").read_text()
    assert "namespace: platform" in (folder / "manifests/3-deployment.yaml").read_text()


@pytest.mark.parametrize(
    ("source", "given", "expected", "warnings"),
    [
        ("download_project(name=OPERATOR, group=GROUP)", None, None, 0),
        ("download_project('out', name='shop', own_edition=False)", None, "shop", 0),
        ("mine = 'shop'\ndownload_project(name=mine)", None, "shop", 0),
        ("download_project(name='shop')", "blog", "blog", 0),
        ("download_project(name=None)", None, None, 0),
        ("download_project(name=", None, None, 1),
        ("%time download_project(name='shop')", None, None, 1),
        ("%time download_project(name='shop')", "shop", "shop", 0),
        ("notebook.download_project(name='shop')", None, "shop", 0),
        ("names = {'name': 'shop'}\ndownload_project(**names)", None, "shop", 0),
        ("names = dict(name='shop')\ndownload_project(**names)", None, "shop", 0),
        ("download_project(**{'own_edition': False})", None, None, 0),
        ("names = {'name': f'{OPERATOR}-2'}\ndownload_project(**names)", None, None, 1),
        ("names = {}\nnames['name'] = 'shop'\ndownload_project(**names)", None, None, 1),
        ("names = {**others}\ndownload_project(**names)", None, None, 1),
        ("download_project(**names)", None, None, 1),
        ("download_project(name='shop', **options)", None, "shop", 0),
        ("download_project(**names)", "shop", "shop", 0),
        ("download_project(name=f'{OPERATOR}-2')", None, None, 1),
        ("download_project(name=f'{OPERATOR}-2')", "my-operator-2", "my-operator-2", 0),
    ],
)
def test_an_omitted_name_comes_from_page_8(source, given, expected, warnings):
    warned = []
    found = completed(with_download_cell(source), {"name": given}, warned.append)
    assert (found, len(warned)) == ({"name": expected}, warnings)


def test_an_invalid_name_on_page_8_is_reported_with_its_cell():
    with pytest.raises(CellError, match=r"chapter 8.*name: got 'Shop'"):
        completed(with_download_cell("download_project(name='Shop')"), {}, print)


def python(folder, *arguments):
    result = subprocess.run(
        [sys.executable, *arguments], cwd=folder, capture_output=True, text=True
    )
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


@pytest.mark.slow
def test_the_printed_command_unpacks_a_project_but_not_over_an_earlier_one(project, capsys):
    folder = project(**NAMES)
    (command,) = (line for line in capsys.readouterr().out.splitlines() if "&&" in line)
    edited = folder / "my_manager/job.py"
    edited.write_text("# Mine")
    assert subprocess.run(command, shell=True, cwd=folder.parent).returncode != 0
    assert edited.read_text() == "# Mine"
    folder.rename(folder.with_name("earlier"))
    subprocess.run(command, shell=True, cwd=folder.parent, check=True)
    assert "BACKOFF_BASE" in edited.read_text()


def contents(folder):
    return {path: path.is_file() and path.read_bytes() for path in folder.rglob("*")}


@pytest.mark.slow
def test_the_books_commands_change_nothing_if_the_project_exists(project, tmp_path):
    (project() / "my_manager/job.py").write_text("# Mine")
    text = "\n".join(cell.source for cell in read("7_run_your_manager").cells)
    (commands,) = re.findall(r"```sh\n([^`]*zipfile[^`]*)```", text)
    before = contents(tmp_path)
    # As in a terminal, a failed line does not stop the next one.
    result = subprocess.run(["sh", "-c", commands], cwd=tmp_path, capture_output=True, text=True)
    assert result.returncode and "mkdir" in result.stderr
    assert contents(tmp_path) == before


@pytest.mark.slow
def test_a_renamed_project_has_no_other_names_and_passes_its_tests(project, capsys):
    folder = project(**NAMES)
    # The notebooks are the reader's work as they saved it, so they keep the book's names.
    # So do their drawings.
    files = [p for p in folder.rglob("*") if p.is_file() and p.suffix not in (".ipynb", ".svg")]
    text = "".join(path.read_text() for path in files)
    assert folder.name == "shop" and "Warning" not in capsys.readouterr().out
    assert "example.com" not in text and "my-operator" not in text
    assert "kubectl -n platform create token shop" in text
    selection = "becomes_ready or deletion or manifests or arguments"
    python(folder, "-m", "pytest", "--ignore=tests/test_manager.py", "-k", selection)


def unzip_with_dates(archive, zone):
    """Overwrite the files as ``unzip -o`` does, which reads their dates as local times."""
    with zipfile.ZipFile(archive) as content:
        for entry in content.infolist():
            date = datetime(*entry.date_time, tzinfo=zone).timestamp()
            os.utime(content.extract(entry, archive.parent), (date, date))


@pytest.mark.slow
def test_a_second_download_does_not_run_the_bytecode_of_the_first(project, tmp_path, monkeypatch):
    monkeypatch.delenv("PYTHONDONTWRITEBYTECODE", raising=False)
    for value, now in (20, 1_800_000_000), (30, 1_800_000_010):
        monkeypatch.setattr(time, "time", lambda now=now: now)
        folder = project({"new-pod": f"MINE = {value}"})
        unzip_with_dates(tmp_path / "my-operator.zip", UTC)
        assert python(folder, "-c", "from my_manager.pods import MINE; print(MINE)") == f"{value}\n"


def test_no_file_is_dated_in_the_future_in_the_last_time_zone(project, tmp_path):
    folder = project()
    unzip_with_dates(tmp_path / "my-operator.zip", timezone(timedelta(hours=-12)))
    assert time.time() - 3600 < (folder / "my_manager/pods.py").stat().st_mtime <= time.time()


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


@pytest.mark.slow
@pytest.mark.parametrize(
    ("added", "message"),
    [
        ("del CRD", r"no string named CRD.*1-crd\.yaml"),
        ('EXAMPLE += "a: b: c"', "EXAMPLE in manifests.py is not a valid manifest .*line 9"),
        ('MORE = "kind: Secret"', "MORE .* without an apiVersion"),
        ('MORE = "{apiVersion: <group>/v1, kind: A}"', "does not call with_names"),
    ],
)
def test_a_broken_manifest_is_rejected(project, added, message):
    with pytest.raises(CellError, match=message):
        project({"website-crd": added})


@pytest.mark.slow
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


def test_the_toolkit_is_downloaded_as_it_is(project):
    folder = project(**NAMES)
    for module, text in toolkit.sources().items():
        assert (folder / f"my_manager/{module}.py").read_text(encoding="utf-8") == text
    about_the_operator = (folder / "README.md").read_text().split("## The operator")[1]
    assert len(about_the_operator.split()) < 650


def test_a_cell_cannot_hide_a_module_of_the_toolkit(project):
    mine = Cell(9, "mine", "#| export mini.status\nMINE = 1")
    with pytest.raises(CellError, match=r"exports to status\.py, which is a file of the"):
        project(cells=[*read_cells(), mine])


def test_a_missing_import_from_the_toolkit_is_named(project):
    with pytest.raises(CellError, match=r"Add `from \.status import record_event`"):
        project({"website-record": "def mine():\n    return record_event"})


def test_a_renamed_builder_gets_a_warning(project, capsys):
    old, new = "new_website_controller", "new_shop_controller"
    project(cells=[replace(c, source=c.source.replace(old, new)) for c in read_cells()])
    output = " ".join(capsys.readouterr().out.split())
    assert f"edit my_manager/operator.py: cannot import name '{old}'" in output


def test_a_download_does_not_hide_an_installed_package(project, tmp_path):
    def loaded():
        return {name: module for name, module in sys.modules.items() if "my_manager" in name}

    before = loaded()
    project()
    assert zipfile.is_zipfile(download_manager(tmp_path)) and loaded() == before


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="it reads /proc")
@pytest.mark.full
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
    assert "INFO Website default/blog: patched ConfigMap default/blog\n" in log
    assert "DEBUG Syncing Website default/blog\n" in log
    assert "forbidden" not in log and "Traceback" not in log


@pytest.mark.slow
def test_the_guides_outside_service_leaks_a_record_until_it_is_fixed(project):
    folder = project()
    for step in guides.steps(folder / "TOOLKIT.md"):
        step.run(folder)
    with pytest.raises(AssertionError, match=r"dns\.records/\* is extra"):
        python(folder, "-m", "pytest", "tests/test_dns.py")
    path = folder / "my_manager/dns.py"
    path.write_text(replaced(path.read_text(), "return dns.cr", "return dns.find(host) or dns.cr"))
    python(folder, "-m", "pytest", "tests/test_dns.py")
