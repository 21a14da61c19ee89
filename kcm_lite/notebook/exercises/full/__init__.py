"""Checks for the exercises of the second part, which use the full manager."""
