"""Scenario files: ``parse`` reads one, ``run`` runs it and ``expect`` checks its assertions.

``actions`` defines the available actions, and ``sweep`` runs a scenario with different settings.
"""

from kcm_lite._moved import names_of

__getattr__ = names_of(__name__)
