"""The project that a reader downloads, with its operator and toolkit."""
