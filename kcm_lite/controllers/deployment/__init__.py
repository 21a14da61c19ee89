"""The Deployment controller keeps one ReplicaSet per pod template and rolls out changes.

Start reading at the ``sync`` module, which contains the reconcile logic. The ``rolling`` module
implements rolling updates, ``limits`` computes their bounds, ``scale`` handles scaling, and
``history`` handles old revisions and rollbacks. The simulator also uses ``limits``.
"""
