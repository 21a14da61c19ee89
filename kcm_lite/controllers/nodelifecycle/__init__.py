"""The node lifecycle controller taints unhealthy nodes and marks their pods as not ready.

Start reading at the ``sync`` module, which contains the reconcile logic. The ``health`` module
monitors heartbeats, ``taints`` adds and removes taints, and ``zones`` limits the eviction rate when
many nodes are unhealthy.
"""
