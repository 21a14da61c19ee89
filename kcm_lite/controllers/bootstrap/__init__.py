"""The controllers for the bootstrap tokens that ``kubeadm join`` uses. Both are off by default.

See: upstream ``pkg/controller/bootstrap``.
"""
