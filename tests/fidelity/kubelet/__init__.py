"""Compare the simulated kubelet with a real one.

``python -m tests.fidelity.kubelet`` runs the pods of ``pods.py`` on a real node. The quick tests
replay its recording. ``test_node.py`` tests that node itself.
"""
