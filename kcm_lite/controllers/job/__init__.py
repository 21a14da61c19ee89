"""The Job controller runs pods to completion and counts each finished pod exactly once.

Start reading at the ``sync`` module, which contains the reconcile logic. The ``tracking`` module
counts finished pods, ``manage`` creates and deletes pods, and ``policies`` and ``backoff`` handle
failures. The ``legacy`` module implements the v1.22 sync.
"""
