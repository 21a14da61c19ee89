"""Download, bundle and pack the files that the site serves beside its pages.

The build needs Node.js, which ``node.py`` runs, and fails without it.

It downloads these pinned files into ``_build/``. If one is unavailable, it prints a message
and builds a site that can do less.

Pyodide and msgspec's wheel for it, pinned in ``runtime.py``
    Without them, cells cannot run in the page, and "Paste your Deployment" shows the equivalent
    command. With ``KCM_LITE_REQUIRE_LIVE_CELLS=1``, which CI and the workflow that publishes the
    site set, the build fails instead.
CodeMirror, fflate, MiniSearch and esbuild, pinned in ``../web/package-lock.json``
    Their absence has the same effect. The cells' code and the finished files are still readable.
    Without these or Pyodide, the search treats a question like any other query.
plotly.js, pinned in ``plotly.json``, for its small Cartesian bundle
    Without it, plots use the 4.7 MB script from the Python package.
Temml, pinned in ``temml.py``, if a page has a formula
    Without it, Docutils converts the formulas that it can, and the others appear as text.

``bundle.py`` bundles the site's own scripts, ``light.py`` removes unused classes from the theme's
style sheets, and ``licenses.py`` lists the licenses of everything that the site serves.
"""
