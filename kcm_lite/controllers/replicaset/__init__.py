"""The ReplicaSet controller maintains the desired number of pods from one template.

Start reading at the ``sync`` module, which contains the reconcile logic. The ``manage`` module
creates and deletes pods. The same code also reconciles ReplicationControllers.
"""
