"""Helpers shared by controllers: expectations, owner references, pod control and workers.

Start reading at the ``worker`` and ``expectations`` modules. Your own controllers can use any of
these modules.
"""

from kcm_lite.util.exports import lazy_exports

__all__, __getattr__, __dir__ = lazy_exports(__name__)
