"""Connects the methods of `Cluster` to the loader and the analysis of ``kcm-lite simulate``."""
