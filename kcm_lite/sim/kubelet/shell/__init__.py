"""Determine how a container's command ends, without executing it."""
