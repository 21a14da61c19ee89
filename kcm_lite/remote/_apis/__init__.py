"""Clients for the APIs that serve no stored objects: discovery and metrics."""
