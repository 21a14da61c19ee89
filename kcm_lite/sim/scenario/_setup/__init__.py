"""Create a scenario's cluster and its initial objects."""
