"""Write what a reader takes away: a wheel, a project or their saved work. Start with `download`.

A download assembles all cells. ``workbook/ordering.py`` puts their statements into the order of the
book's files. `delivery` then reads the modules for code that works only in a notebook.
The operator's toolkit and the project's other files are in ``notebook/template/``.
"""
