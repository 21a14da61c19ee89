"""The disruption controller computes how many evictions each PodDisruptionBudget (PDB) allows.

Start reading at the ``sync`` module, which contains the reconcile logic. The ``scale`` module
computes the expected pod count, and ``handlers`` contains the event handlers. PDBs are enforced by
the API server's eviction subresource, not by this controller.
"""
