"""The simulated kubelets, which start, probe, restart and stop containers.

No container really runs. The kubelet infers from a container's command whether it exits, and how.

``PodRuntime`` defines the behavior, container by container. As a fast path, a pod runs as a whole
if all its containers always share one state. ``tests/package/sim/kubelet/test_kubelet_paths.py``
checks that both ways give the same statuses.
"""
