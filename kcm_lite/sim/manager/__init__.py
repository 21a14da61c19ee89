"""Run full controller managers in a simulated cluster, with leader election or in real time.

``kcm-lite controller-manager`` and the chapters on startup and leader election use this package.
"""
