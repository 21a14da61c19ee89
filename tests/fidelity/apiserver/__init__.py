"""Tests that send the same requests to ``kcm-lite serve`` and to a real API server."""
