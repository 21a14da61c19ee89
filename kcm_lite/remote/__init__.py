"""An HTTP client and a real-time controller manager for use with a real API server.

No server is contacted unless you provide a kubeconfig or an address.
"""

from kcm_lite.util.exports import lazy_exports

__all__, __getattr__, __dir__ = lazy_exports(__name__)
