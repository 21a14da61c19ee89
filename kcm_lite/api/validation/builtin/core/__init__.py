"""The rules of the core API group, by subject."""
