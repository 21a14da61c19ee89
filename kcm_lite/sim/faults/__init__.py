"""Fault injection: ``types`` defines the faults, and ``injection`` applies them.

``nodedeath`` simulates node failures, and ``process`` simulates controller manager crashes. To
inject faults, use ``Cluster(faults=...)`` or a scenario file.
"""
