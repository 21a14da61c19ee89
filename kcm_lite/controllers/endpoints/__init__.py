"""The Endpoints controller lists all of a Service's addresses in one object.

It exists for clients that do not support EndpointSlices yet.

Start with ``sync``. ``subsets`` groups the addresses by their ports.
"""
