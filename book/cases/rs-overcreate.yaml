id: case-rs-overcreate
title: Since 1.36, a stalled pod watch no longer causes duplicate pods
controller: replicaset
reference: https://github.com/kubernetes/kubernetes/issues/129795, https://github.com/kubernetes/enhancements/issues/5647
lesson: >-
  After creating pods, the controller waits up to five minutes to observe them through its watch. If
  the watch stalls for longer, older releases can act on the stale cache and create all the pods
  again. Since Kubernetes 1.36, the controller records the resourceVersion of its last write. If the
  cache is older than that write, the sync fails and is retried until the watch catches up.
faults:
- {fault: stallWatch, resource: pods, until: 330}
objects:
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata: {name: web}
  spec:
    replicas: 3
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec: {containers: [{name: c, image: 'app:1'}]}
actions:
- {at: 100, do: patch, kind: ReplicaSet, name: web, patch: {metadata: {annotations: {look: again}}}}
- {at: 310, do: patch, kind: ReplicaSet, name: web, patch: {metadata: {annotations: {look: now}}}}
until: 400
expect:
- {within: 1, writes: {resource: pods, verb: create, agent: replicaset-controller}, count: 3}
- {always: [1, 400], writes: {resource: pods, verb: create, agent: replicaset-controller}, count: 3}
- {always: [1, 329.9], pods: {}, count: 3}
- at: 311  # The cache is older than the controller's last write
  syncs: {controller: replicaset-controller, name: web, failed: true, since: 310}
  atLeast: 1
- {writes: {resource: pods, verb: delete, agent: replicaset-controller}, count: 0}
- {within: [330, 331], object: ReplicaSet/web, verdict: complete}
- {object: ReplicaSet/web, verdict: complete}
