"""The mirroring controller copies user-managed Endpoints to EndpointSlices for kube-proxy.

Start reading at the ``sync`` module, which contains the reconcile logic. The ``content`` module
builds the slices.
"""
