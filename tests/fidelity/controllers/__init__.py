"""Run the same stories under kube-controller-manager and kcm-lite, and compare the outcomes.

A story is a function in a module of `stories`. It drives a real control plane through a
`cluster.Cluster`, waits for conditions, and returns plain data without generated values::

    @story("replicaset-controller", ci=True)
    def replica_set_creates_pods(cluster):
        cluster.create(replica_set(2))
        return cluster.wait_for("ReplicaSet", "web", status_is(readyReplicas=2))["status"]

``python -m tests.fidelity.controllers --help`` describes how to run them.
"""
