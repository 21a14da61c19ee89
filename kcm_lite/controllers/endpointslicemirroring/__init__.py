"""The mirroring controller copies user-managed Endpoints to EndpointSlices for kube-proxy.

Start with ``sync``. ``content`` builds the slices.
"""
