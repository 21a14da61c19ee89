"""Helpers shared by controllers: expectations, owner references, pod control and workers.

Start with ``worker`` and ``expectations``. Your own controllers can use any of these modules.
"""
