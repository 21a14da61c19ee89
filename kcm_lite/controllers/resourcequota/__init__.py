"""The ResourceQuota controller recalculates a namespace's usage when resources are released.

The controller is in the ``sync`` module. It shares the usage calculation with quota admission in
``apiserver.admission``.
"""
