"""The ServiceAccount controller creates the ``default`` account for pods in every namespace.

The implementation is in the ``sync`` module.
"""
