"""The stories. Every module in this package is imported."""
