"""The in-memory API server: storage, verbs, admission, deletion and watches.

Clients connect through a transport.
"""

from kcm_lite.util.exports import lazy_exports

__all__, __getattr__, __dir__ = lazy_exports(__name__)
