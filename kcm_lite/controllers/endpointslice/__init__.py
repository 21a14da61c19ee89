"""The EndpointSlice controller lists a Service's pods in slices of 100 endpoints by default.

Start reading at the ``sync`` module, which contains the reconcile logic. The ``content`` module
builds the endpoints, and ``packing`` assigns them to slices.
"""
