"""The garbage collector deletes objects whose owners are gone and handles cascading deletion.

The ``graph`` module tracks the owners of every object, ``attempts`` processes a single object,
``sync`` runs the workers, and ``dump`` serves the debug endpoint.
"""
