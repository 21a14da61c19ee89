"""Scenario files: ``parse`` reads one, ``run`` runs it and ``expect`` checks its assertions.

``actions`` defines the available actions, and ``sweep`` runs a scenario with different settings.
"""
