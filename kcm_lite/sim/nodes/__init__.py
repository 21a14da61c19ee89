"""Simulated nodes: ``scheduler`` places pods, and ``kubelet`` runs their lifecycle.

``profile`` configures how long pods take to start and how they exit.
"""

from kcm_lite._moved import names_of

__getattr__ = names_of(__name__)
