"""Scenario files: ``parse`` reads one, ``run`` runs it and ``expect`` checks its assertions.

``sweep`` runs a scenario with different settings.
"""
