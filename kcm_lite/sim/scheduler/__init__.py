"""The simulated kube-scheduler, which filters and scores nodes, preempts pods and binds them."""
