"""Reconcile ReplicationControllers, the predecessor of ReplicaSets.

The ``sync`` module adapts the logic in `kcm_lite.controllers.replicaset` to this kind.
"""

from kcm_lite._moved import names_of

__getattr__ = names_of(__name__)
