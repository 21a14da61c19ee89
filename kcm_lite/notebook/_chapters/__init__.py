"""What the first part of the book needs to run the package that its reader builds.

``kcm_lite._workbook`` handles cells as text, and this package runs them. Suppose that a reader adds
a line to ``manage_job`` in chapter 4:

1. The edit joins a ``Workbook``, the list of the reader's cells. The site makes that from the book
   and the browser's drafts. In Jupyter, ``Folder`` reads the saved notebooks, and the ``Page`` adds
   the text that has run since the last save. `unsaved` passes that text on to other kernels.
2. A run loads the package as it stands at its cell. ``_workbook/modules.py`` assembles the exported
   cells above it, and `package` imports them. In Jupyter, `kernel` does this before each cell.
3. A later cell replaces ``manage_job``. ``_workbook/edits.py`` finds the version that is
   downloaded. If the reader asks, ``_workbook/later_versions.py`` merges their line into it, as
   another ordinary edit, unless ``_workbook/placement.py`` finds that it would not keep its place
   there.
4. The download assembles all cells. ``_workbook/ordering.py`` moves only the book's statements into
   reading order. `delivery` then reads the modules for code that works only in a notebook.

A cell that the reader has added gets the package as far as the chapter has run. `bindings` rewrites
such cells, so that the ``Workspace`` can apply each change to a name of the package, and `notices`
says which of those changes are still in effect. While a cell runs, the callbacks of widgets that
could disturb it wait.

For an edit from an earlier edition, start with `updates`. ``_workbook/carry.py`` merges by cell ID,
and rejects an edit that would no longer take effect. `trial` then runs each controller, and
`lifecycle` compares a merged operator with the reader's own. No code knows what an edition
contains, except that a few checkers adapt their feedback to the first one, and that the trial calls
the manager's public functions. `lease_guard` and `shared_namespace` also repair an earlier
edition's download, where it could harm a cluster.

``template/`` has the operator's toolkit, and the other files of the downloaded project.
"""
