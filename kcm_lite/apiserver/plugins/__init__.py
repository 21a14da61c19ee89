"""The admission plugins, and the order in which they run."""
