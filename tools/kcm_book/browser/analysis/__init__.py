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
"""
