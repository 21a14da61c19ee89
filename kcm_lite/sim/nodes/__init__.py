"""Simulated nodes: ``_scheduler`` places pods, and ``kubelet`` runs their lifecycle.

``profile`` configures how long pods take to start and how they exit.
"""
