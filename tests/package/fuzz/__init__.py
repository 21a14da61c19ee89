"""Seeded mutation of valid manifests: no input may cause an internal error or a traceback.

The test suite runs a few hundred seeds. ``python -m tests.package.fuzz FIRST LAST`` runs
any range.
"""
