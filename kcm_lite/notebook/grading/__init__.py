"""Grade students' notebooks, for ``kcm-lite check-notebooks``.

Suppose that a student has a correct ``WorkQueue.add``, an endless loop in ``create_pods``, and a
syntax error in the cell for Events. `submissions` finds their folder, and `process` starts a
process for it. There, `work` puts the book's cell in place of the one that does not load. `grader`
checks each blank, and does the same for the one that fails. The rules then run on what is left, so
each mistake costs only its own answer. For `exercises`, `statements` selects the plain code that an
answer needs.
"""
