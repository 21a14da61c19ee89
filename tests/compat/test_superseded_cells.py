"""An exported cell of a stored notebook, whose code the package has changed since."""

import inspect

from kcm_lite.manager import leading
from kcm_lite.notebook._live import SESSION

RELEASED = '''#| export manager.leading
async def _migrate(manager: Manager, lease: str, descriptors: Descriptors) -> None:
    """Compete for the migration lease after the main controllers have started.

    Otherwise one manager could hold the main lease while another held the migration lease.
    """
    await manager._started.wait()
    await _elect(manager, lease, descriptors, "migration leaderelection")
'''


def test_it_takes_effect_but_is_reported_only_if_the_reader_has_edited_it():
    try:
        assert SESSION.run_cell(RELEASED, "<cell>", {}) == []
        assert "descriptors" in inspect.signature(leading._migrate).parameters
        edited = RELEASED.replace("migration leaderelection", "migration")
        assert "your version of _migrate" in SESSION.run_cell(edited, "<cell>", {})[0]
    finally:
        SESSION.restore()
