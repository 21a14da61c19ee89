"""The disruption controller computes how many evictions each PodDisruptionBudget (PDB) allows.

Start with ``sync``. ``scale`` computes the expected pod count, and ``handlers`` contains the event
handlers. PDBs are enforced by the API server's eviction subresource, not by this controller.
"""
