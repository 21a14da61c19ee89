"""The node lifecycle controller taints unhealthy nodes and marks their pods as not ready.

Start with ``sync``. ``health`` monitors heartbeats, ``taints`` adds and removes taints, and
``zones`` limits the eviction rate when many nodes are unhealthy.
"""
