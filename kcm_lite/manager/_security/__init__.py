"""Certificates, keys and client identities."""
