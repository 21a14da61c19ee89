"""Run a chapter of the first part with its reader's edits. In Jupyter, start with `kernel`.

Suppose that a reader adds a line to ``manage_job`` in chapter 4:

1. The edit joins a ``Workbook``, the list of the reader's cells. The site makes that from the book
   and the browser's drafts. In Jupyter, ``Folder`` reads the saved notebooks, and the ``Page`` adds
   the text that has run since the last save. `unsaved` passes that text on to other kernels.
2. Before each cell, `kernel` loads the package as it stands at that cell, with ``package/``.
3. A later cell replaces ``manage_job``. ``workbook/edits.py`` finds the version that is
   downloaded. If the reader asks, ``workbook/later_versions.py`` merges their line into it, as
   another ordinary edit, unless ``workbook/placement.py`` finds that it would not keep its place
   there.

A cell that the reader has added gets the package as far as the chapter has run.
``package/bindings.py`` rewrites such cells, so that the ``Workspace`` can apply each change to a
name of the package, and `notices` says which of those changes are still in effect. While a cell
runs, the callbacks of widgets that could disturb it wait.
"""
