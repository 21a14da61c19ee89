"""Helpers that syncs and event handlers share."""
