"""The kinds that a cluster serves, with their versions, defaults and strategies."""
