"""Scheduling predicates that test whether a pod fits a node, independent of the scheduler."""
