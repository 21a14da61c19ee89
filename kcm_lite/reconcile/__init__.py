"""Helpers shared by controllers: expectations, owner references, pod control and workers.

Start reading at the ``worker`` and ``expectations`` modules. Your own controllers can use any of
these modules.
"""
