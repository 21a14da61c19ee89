"""Build timelines, tables, explanations and workload outcomes from a trace.

This package never modifies the cluster. The higher layers of ``sim`` and ``viz`` may import it.
"""
