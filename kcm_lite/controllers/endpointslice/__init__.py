"""The EndpointSlice controller lists a Service's pods in slices of 100 endpoints by default.

Start with ``sync``. ``content`` builds the endpoints, and ``packing`` assigns them to slices.
"""
