"""Figures, tables and the interactive Explorer. Only this subpackage needs the ``viz`` extra.

The book's chapters and ``kcm-lite simulate --html`` use it.
"""
