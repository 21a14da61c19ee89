id: case-rs-overcreate-135
title: Before 1.36, a stalled pod watch could cause duplicate pods
controller: replicaset
reference: https://github.com/kubernetes/kubernetes/issues/129795, https://github.com/kubernetes/enhancements/issues/5647
lesson: >-
  After creating pods, the controller waits up to five minutes to observe them through its watch.
  Its expectations then expire, but expiry does not trigger a sync. When the next event for the
  ReplicaSet arrives, the controller finds no pods in its stale cache and creates all of them again.
  It deletes the excess pods once the watch catches up.
release: "1.35"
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
- {at: 101, syncs: {controller: replicaset-controller, since: 100}, count: 1}  # The patch triggers a sync
- {always: [1, 309.9], writes: {resource: pods, verb: create, agent: replicaset-controller}, count: 3}  # Expiry at 300 s does not trigger a sync
- {at: 309.9, syncs: {controller: replicaset-controller, since: 101}, count: 0}
- {within: [310, 311], writes: {resource: pods, verb: create, agent: replicaset-controller}, count: 6}
- {within: [310, 330], pods: {}, count: 6}
- {writes: {resource: pods, verb: delete, agent: replicaset-controller}, count: 3}
- {within: [330, 332], pods: {deleting: false}, count: 3}
- {syncs: {controller: replicaset-controller, failed: true}, count: 0}
- {object: ReplicaSet/web, verdict: complete}
