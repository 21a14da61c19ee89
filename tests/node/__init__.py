"""Tests that run real containers on a real node (see ``tests/support/node``)."""
