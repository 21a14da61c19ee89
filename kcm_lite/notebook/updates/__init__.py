"""Bring the edits of an earlier edition into the current one. Start with `merging`.

``workbook/carry.py`` merges by cell ID, and rejects an edit that would no longer take effect.
`trial` then runs each controller, and `lifecycle` compares a merged operator with the reader's own.
No code knows what an edition contains, except that a few checkers adapt their feedback to the first
one, and that the trial calls the manager's public functions. `lease_guard` repairs an earlier
edition's download, where it could harm a cluster.
"""
