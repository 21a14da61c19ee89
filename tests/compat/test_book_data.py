"""Readers' stored notebooks still find the files and keys of book/data that they read."""

import re

import pytest

from kcm_book.releases import archive
from tests.support.tools import ROOT

TEXT = (archive.FOLDER / "data_cells.txt").read_text(encoding="utf-8")
CELLS = dict(re.findall(r"^# %% (\S+)\n(.*?)(?=^# %% |\Z)", TEXT, re.MULTILINE | re.DOTALL))


@pytest.mark.parametrize("notebook", ["b0af095/13_laboratory", "b0af095/fidelity", "d206f53/index"])
def test_a_stored_notebook_reads_the_current_data(notebook, monkeypatch):
    monkeypatch.chdir(ROOT / "book")
    exec(CELLS[notebook], {})
