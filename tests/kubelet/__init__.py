"""Compare the simulated kubelet with a real one.

``python -m tests.kubelet`` runs the pods of `tests.kubelet.pods` on a real node. The quick tests
replay its recording.
"""
