"""The token controller populates token Secrets and deletes them with their ServiceAccount.

The implementation is in the ``sync`` module.
"""
