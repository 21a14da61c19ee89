"""Build timelines, tables, explanations and workload outcomes from a trace.

This package never modifies the cluster.
"""
