"""Figures, tables and the interactive Explorer. Only this subpackage needs the ``viz`` extra.

The book's chapters and ``kcm-lite simulate --html`` use it.
"""

from kcm_lite._exports import lazy_exports

__all__, __getattr__, __dir__ = lazy_exports(__name__)
