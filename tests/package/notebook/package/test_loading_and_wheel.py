"""The reader's package, in memory and as a wheel."""

import base64
import csv
import hashlib
import random
import re
import sys
import zipfile
from importlib.metadata import PathDistribution

import pytest

from kcm_lite.notebook import download_manager
from kcm_lite.notebook.downloads import distribution, library, wheel
from kcm_lite.notebook.package import loading
from kcm_lite.workbook.cells import CellError, read_cells, source_of
from kcm_lite.workbook.edits import with_drafts
from kcm_lite.workbook.modules import assemble, names_in, needed_at_load
from tests.support.notebooks import read
from tests.support.small_chapters import BOOK, exported
from tests.support.tools import ROOT


def load(*more, **drafts):
    return loading.load((*(cell for cell in with_drafts(BOOK, drafts) if cell.module), *more))


def test_an_edit_reaches_the_modules_that_import_it():
    assert load()["total"]() == 20
    assert load(better="def batch(): return 7")["total"]() == 70
    assert "extra" not in loading.current


@pytest.mark.parametrize(
    ("name", "advice"),
    [
        ("extra", "Add `from .pods import extra`"),
        ("totl", "Did you mean 'total'"),
        ("zz", "Define"),
    ],
)
def test_an_undefined_name_is_explained_and_the_last_package_stays(name, advice):
    working = load()
    with pytest.raises(CellError, match=f"<chapter 2, cell total>, line 3: '{name}' .*{advice}"):
        load(total=f"def total():\n    return {name}()")
    assert loading.current == working
    assert sys.modules["my_manager.job"].total is working["total"]


def test_the_http_side_is_checked_even_without_aiohttp(monkeypatch):
    monkeypatch.setitem(sys.modules, "aiohttp", None)
    source = "import aiohttp\ndef connect(): return aiohttp.ClientSession"
    assert "connect" not in load(exported("http", source, "connection"))
    with pytest.raises(CellError, match="'typo' is not defined in connection"):
        load(exported("http", f"{source}(typo)", "connection"))
    with pytest.raises(ModuleNotFoundError):
        load(exported("http", source, "pods"))


def test_without_edits_the_wheel_has_the_modules_of_mini(tmp_path):
    folder = zipfile.Path(wheel.build(read_cells(), tmp_path), "my_manager/")

    def modules(files):
        texts = {f.name: f.read_text(encoding="utf-8") for f in files if f.name.endswith(".py")}
        return {name: text.partition("\n")[2] for name, text in texts.items()}

    assert modules(folder.iterdir()) == modules((ROOT / "kcm_lite/mini").iterdir())
    assert (folder / "py.typed").exists()


def test_the_wheel_describes_itself(tmp_path):
    path = wheel.build(BOOK, tmp_path / "new/folder")
    name, version, _ = path.name.split("-", 2)
    with zipfile.ZipFile(path) as archive:
        files = {entry: archive.read(entry) for entry in archive.namelist()}
        archive.extractall(tmp_path)
    info = PathDistribution(tmp_path / f"{name}-{version}.dist-info")
    assert (info.name, info.version) == ("my-manager", version)
    assert info.requires == ["aiohttp>=3.12", "PyYAML>=6"]
    assert info.entry_points["my-manager"].value == "my_manager.__main__:main"
    assert "Apache License" in info.read_text("licenses/LICENSE")
    *rows, last = csv.reader(info.read_text("RECORD").splitlines())
    assert [row[0] for row in [*rows, last]] == list(files)
    for entry, digest, size in rows:
        raw = base64.urlsafe_b64decode(digest.removeprefix("sha256=") + "=")
        assert (raw, int(size)) == (hashlib.sha256(files[entry]).digest(), len(files[entry]))


def test_a_download_points_to_the_section_about_the_lease(tmp_path, monkeypatch, capsys):
    """The command needs its own Lease, and kube-controller-manager needs a flag too."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(library, "build", bytes)
    path = download_manager()
    output = capsys.readouterr().out.partition("There are two wheels")[2]
    commands = [line.strip() for line in output.splitlines() if line.startswith(" ")]
    assert commands == [f'pip install {path.name} "{library.NAME}[viz]"']

    heading, title = re.search('read "(.+)" on the page "(.+)"', output).groups()
    page = "\n".join(map(source_of, read("7_run_your_manager")["cells"]))
    assert page.startswith(f"# {title}\n")
    section = page.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    assert "--leader-elect-resource-name=my-manager" in section


def test_the_wheel_depends_on_the_code_and_the_version_alone(tmp_path, monkeypatch):
    chosen = distribution.choose(version="1.0")
    first = wheel.build(BOOK, tmp_path / "a", chosen=chosen)
    monkeypatch.setattr("time.time", lambda: 1e9)
    again = wheel.build(with_drafts(BOOK, {"early": "print(0)"}), tmp_path / "b", chosen=chosen)
    assert (again.name, again.read_bytes()) == (first.name, first.read_bytes())


def test_a_package_that_does_not_load_gives_no_wheel(tmp_path):
    with pytest.raises(ZeroDivisionError):
        wheel.build(with_drafts(BOOK, {"total": "A = 1 / 0"}), tmp_path)
    assert not list(tmp_path.iterdir())


@pytest.mark.slow
def test_assigning_a_name_gives_the_modules_that_running_the_cells_again_would():
    cells = tuple(cell for cell in read_cells() if cell.module and cell.chapter <= 6)
    origins = {name: cell for cell in cells if not cell.target for name in names_in(cell)}
    assigned = origins.keys() - needed_at_load(assemble(cells))
    assert {"BACKOFF_BASE", "create_pods"} <= assigned
    assert assigned.isdisjoint({"Client", "new_job_controller"})

    def places(value):
        modules = (each for name, each in sys.modules.items() if loading.has_module(name))
        return {(m.__name__, name) for m in modules for name, v in vars(m).items() if v is value}

    with loading.loaded(()):
        for name in random.Random(0).sample(sorted(assigned), 40):
            experiments = (loading.Experiment(name, value := object(), 0, origins[name], cells[0]),)
            (changed := loading.Package(cells)).activate()
            changed.change(name, value, experiments)
            found = places(value)
            loading.Package(cells, experiments).activate()
            assert found == places(value) != set()
