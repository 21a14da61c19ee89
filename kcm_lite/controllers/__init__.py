"""The controllers, one per module or package. ``setup/builtin.py`` lists them.

Each has a ``build`` function, which declares its `ControlLoop`.

Most packages have the same layout: ``types`` (state and feature gates), ``handlers`` (informer
event handlers), ``sync`` (the reconcile logic) and ``status`` (status updates). Shared code is in
`kcm_lite.reconcile`.
"""

from kcm_lite.util.exports import lazy_exports

__all__, __getattr__, __dir__ = lazy_exports(__name__)
