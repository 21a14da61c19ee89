"""An exported cell of a stored notebook, whose code the package has changed since."""

import inspect
import runpy

from kcm_book.releases.notebooks import store_digests
from kcm_lite.manager import leading, settings, start
from kcm_lite.manager.groups import KubeControllerManagerConfiguration as Component
from kcm_lite.notebook import compare_edit
from kcm_lite.notebook._live import SESSION, superseded
from tests.book.support import read
from tests.support.tools import code, write_notebook

RELEASED = '''#| export manager.leading
async def _migrate(manager: Manager, lease: str, descriptors: Descriptors) -> None:
    """Compete for the migration lease after the main controllers have started.

    Otherwise one manager could hold the main lease while another held the migration lease.
    """
    await manager._started.wait()
    await _elect(manager, lease, descriptors, "migration leaderelection")
'''
DEFAULTS_WITH_GO_NAMES = '''#| export manager.settings
def set_defaults(kind: type[Group], versioned: Mapping[str, Any]) -> dict[str, Any]:
    """Return a versioned configuration with defaults for all omitted fields."""
    out = dict(versioned)
    for setting in kind.settings():
        out.setdefault(go_name(setting.name), to_wire(setting, setting.default))
    for name, part in kind.parts().items():
        out[go_name(name)] = set_defaults(part, out.get(go_name(name), {}))
    return out
'''


def test_it_takes_effect_but_is_reported_only_if_the_reader_has_edited_it():
    try:
        assert SESSION.run_cell(RELEASED, "<cell>", {}) == []
        assert "descriptors" in inspect.signature(leading._migrate).parameters
        edited = RELEASED.replace("migration leaderelection", "migration")
        assert "your version of _migrate" in SESSION.run_cell(edited, "<cell>", {})[0]
    finally:
        SESSION.restore()


def test_an_experiment_previews_its_suggestion_until_the_reader_has_edited_it():
    def compare():
        suggestion = "START_JITTER = 1.0", "START_JITTER = 0.0"
        return compare_edit(lambda: start.START_JITTER, "manager.start", *suggestion)

    preview = {"shipped code": 1.0, "suggested edit": 0.0}
    try:
        SESSION.run_cell(RELEASED, "<cell>", {})
        assert compare() == preview
        assert "descriptors" in inspect.signature(leading._migrate).parameters
        SESSION.run_cell(RELEASED.replace("migration leaderelection", "migration"), "<cell>", {})
        assert compare() == {"shipped code": 1.0, "your edit": 1.0}
        SESSION.run_cell(RELEASED, "<cell>", {})
        assert compare() == preview
    finally:
        SESSION.restore()


def test_the_round_trip_of_options_in_depth_stays_lossless():
    try:
        assert SESSION.run_cell(DEFAULTS_WITH_GO_NAMES, "<cell>", {}) == []
        versioned = settings.set_defaults(Component, {})
        assert "QPS" in versioned["Generic"]["ClientConnection"]
        assert settings.to_versioned(settings.to_internal(Component, versioned)) == versioned
    finally:
        SESSION.restore()


def test_going_back_to_a_released_cell_that_is_still_current_is_reported(monkeypatch):
    cells = read("kubernetes/02_leader_election").cells
    (source,) = (cell.source for cell in cells if "async def _migrate(" in cell.source)
    monkeypatch.setattr(superseded, "DIGESTS", superseded.cell_digest(source))
    try:
        SESSION.run_cell(RELEASED, "<cell>", {})
        assert "uses the shipped _migrate again" in SESSION.run_cell(source, "<cell>", {})[0]
    finally:
        SESSION.restore()


def test_recording_a_release_adds_its_exported_cells(tmp_path):
    (tmp_path / "book").mkdir()
    cells = [code("a", RELEASED), code("b", "#| export mini.job\nB = 1"), code("c", "C = 1")]
    write_notebook(tmp_path / "book/page.ipynb", cells)
    target = tmp_path / "released_cells.py"
    target.write_text('DIGESTS = "earlier"')
    store_digests(tmp_path, target)
    digests = runpy.run_path(str(target))["DIGESTS"].split()
    assert set(digests) == {"earlier", superseded.cell_digest(RELEASED)}
