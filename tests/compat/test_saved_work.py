"""The files that *Save my work* and `download_work` of each release wrote still load."""

import nbformat
import pytest

from kcm_lite.notebook import load_work
from kcm_lite.notebook.chapter import kernel
from tests.support.released_work import SAVED_WORK
from tests.support.saved_work import chapter, written


@pytest.mark.slow
@pytest.mark.parametrize("path", SAVED_WORK, ids=lambda path: f"{path.parent.name}/{path.stem}")
def test_released_work_loads_in_jupyter(path, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(kernel, "opened", None)
    written(tmp_path / "5_deployment.ipynb", chapter(5))
    load_work(path)
    notebooks = [nbformat.read(each, as_version=4) for each in tmp_path.glob("*.ipynb")]
    texts = {cell.id: cell.source for notebook in notebooks for cell in notebook.cells}
    for cell_id, edit in SAVED_WORK[path].items():
        assert edit in texts[cell_id]
    assert "while True" in texts["your-rolling-update"]
    assert "while True" in (tmp_path / ".unused-answers/rolling_update.txt").read_text()
