"""The site stores, saves and loads a reader's work."""
