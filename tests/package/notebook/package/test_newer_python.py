"""The reader's package on Python 3.15, which has lazy imports and explains a missing module."""

import sys
import traceback

import pytest

from kcm_lite.notebook.downloads import download
from kcm_lite.notebook.package import loading
from kcm_lite.workbook.cells import Cell
from kcm_lite.workbook.workbook import Workbook


def cells_of(**sources):
    return tuple(Cell(1, name, f"#| export mini.{name}\n{text}") for name, text in sources.items())


@pytest.mark.parametrize(
    "source",
    [
        "from .absent import anything",
        "def load():\n    try:\n        import my_manager.absent\n"
        "    except ImportError as error:\n        raise ValueError from error\nload()",
    ],
    ids=["directly", "as a cause"],
)
def test_a_missing_module_is_reported_after_the_package_is_gone(source):
    with pytest.raises((ImportError, ValueError)) as raised, loading.loaded(cells_of(job=source)):
        pass
    assert "cell job>" in loading.describe(raised.value)
    assert "'my_manager.absent'" in "".join(traceback.format_exception(raised.value))


def test_a_name_from_a_lazy_import_is_the_definition_itself():
    keyword = "lazy " * (sys.version_info >= (3, 15))
    cells = cells_of(options="class Config: pass", job=f"{keyword}from .options import Config")
    with loading.set_aside():
        (package := loading.Package(cells)).activate()
        assert package.names["Config"] is sys.modules["my_manager.options"].Config
        assert sys.modules["my_manager.job"].Config is package.names["Config"]
        assert package.patches() == []


def test_a_download_lists_an_edit_without_a_warning_about_newer_syntax(capsys):
    book, cells = (list(cells_of(job=f"BACKOFF_BASE = {seconds}")) for seconds in (10, 3))
    download.print_edits(Workbook(cells, book), place=str, offer_to_repeat=print)
    listed = "Edited cells in the package:\n  <chapter 1, cell job> in job.py\n"
    assert capsys.readouterr().out == listed
