"""What the site's editor knows about the reader's code, which it parses but never runs.

- ``questions``: the requests of the page
- ``repair``: a syntax tree for unfinished code
- ``scopes``: the names that some statements bind
- ``context``: the names that a cell gets from the other cells
- ``inference``: what an expression refers to
- ``libraries``: the members of modules and classes that have no source in the browser
- ``descriptions``: signatures, docstrings and places
- ``problems``: syntax errors and undefined names
- ``listing``: the modules of the reader's package, as files

It has these limits:

- It runs in the page's Python, so it cannot answer while that loads or runs a cell. The editor
  then completes only the cell's own names.
- A variable has the type of its annotation, or else of its last assignment. Failing that, it has
  the package's most common annotation for a parameter of that name, or the class of that name.
  The keys of dictionaries are unknown.
- It knows a library's members only if Python has already imported that library, and does not know
  what a library's function returns.
- It marks the first syntax error, or else the undefined names. It does not check attributes or
  imports.
- It takes a draft from an earlier edition as it is, until a run has merged it.

Test it in ``tests/book/running_cells/test_editor_analysis.py``, which needs no browser.
"""
