"""An HTTP client and a real-time controller manager for use with a real API server.

No server is contacted unless you provide a kubeconfig or an address.
"""
