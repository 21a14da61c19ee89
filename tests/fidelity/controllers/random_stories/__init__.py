"""Play random stories under several managers, and compare their objects after every step.

A story is a list of steps on one Deployment or Job, in a namespace that has the story's name::

    ["create", "deployments", {"replicas": 4, ...}]
    ["all-ready"]
    ["image", "v2"]
    ["ready", 0.7]      # the pod that is 70% of the way through those that are not ready

No kubelet runs. The steps report each pod's status, so nothing changes once the manager is idle.
A run of a story is the list of what was observed after each step.
"""
