"""Work that a release has saved, in the first test of tests/browser/test_work.py."""

from tests.support.tools import ROOT

FOLDER = ROOT / "tests/data/released"
STORAGE = FOLDER / "storage-c1e00257.json"
"""The ``localStorage`` of a reader who has answered, run, saved, loaded and edited again."""
ON_THE_SITE = {
    "scale-only": "On the site, set the size",
    "deployment-exercise-undo": "return ((",
    "your-expectations": "my_wait",
}
IN_JUPYTER = {
    "feature-events": "In Jupyter, take one step",
    "closing-scratch": "# In Jupyter, write",
}
SAVED_WORK = {
    FOLDER / "saved_work-c1e00257-site.zip": ON_THE_SITE,
    FOLDER / "saved_work-c1e00257-jupyter.zip": ON_THE_SITE | IN_JUPYTER,
    FOLDER / "saved_work-b4e660a5-site.zip": ON_THE_SITE,
    FOLDER / "saved_work-b4e660a5-jupyter.zip": ON_THE_SITE | IN_JUPYTER,
}
"""The edits in each file, by cell. Each also has an unused answer to ``your-rolling-update``."""
