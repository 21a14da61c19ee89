"""Reconcile ReplicationControllers, the predecessor of ReplicaSets.

The ``sync`` module adapts the logic in `kcm_lite.controllers.replicaset` to this kind.
"""
