"""Fault injection: ``types`` defines the faults, and ``injection`` applies them.

``process`` simulates controller manager crashes. To inject faults, use ``Cluster(faults=...)``
or a scenario file.
"""
