"""Show a run of the full manager as a tree of calls, under the names of Kubernetes' Go functions.

- ``show``: ``follow_calls``
- ``names``: the table of Go names, ``go_names.toml``
- ``call``, ``recorder``, ``summaries``: the calls, and the words for their arguments and results
- ``lines``, ``sources``: the lines of Python that each call ran, and those that it skipped
- ``recording``, ``tree``: their rows, and the lines of the tree
- ``data``, ``page``: the interactive tree, which ``tree.js`` draws. ``pane.mjs`` shows the code.
  ``page`` joins ``tree.js`` with the ``.mjs`` modules beside it.
"""
