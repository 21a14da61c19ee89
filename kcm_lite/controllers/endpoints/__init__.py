"""The Endpoints controller lists all of a Service's addresses in one object.

It exists for clients that do not support EndpointSlices yet.

Start reading at the ``sync`` module, which contains the reconcile logic. The ``subsets`` module
groups the addresses by their ports.
"""
