"""Work that a release has saved; see record.py."""

from kcm_book.releases import archive

STORAGE = archive.folder_of("c1e00257") / "storage.json"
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
    path: ON_THE_SITE if path.stem.endswith("site") else ON_THE_SITE | IN_JUPYTER
    for path in sorted(archive.FOLDER.glob("*/saved_work-*.zip"))
}
"""The edits in each file, by cell. Each also has an unused answer to ``your-rolling-update``."""
