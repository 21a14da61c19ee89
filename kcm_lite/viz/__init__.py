"""Figures, tables and the interactive Explorer. They need the ``viz`` extra.

Start with `plot` and `to_pandas`. The book's chapters and ``kcm-lite simulate --html`` use it.
"""

from kcm_lite.util.exports import lazy_exports

__all__, __getattr__, __dir__ = lazy_exports(__name__, "frames", "plots", "sweep")
