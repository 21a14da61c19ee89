"""The root CA publisher gives every namespace a ConfigMap for verifying the API server.

The implementation is in the ``sync`` module.
"""
