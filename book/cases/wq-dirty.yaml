id: case-wq-dirty
title: Events that arrive during a sync trigger only one more sync
controller: replicaset
reference: client-go, the contract of the work queue
lesson: >-
  The work queue never gives the same key to two workers at the same time. Events that arrive during
  a sync only mark the key as dirty, and the key is requeued once when the sync finishes. Any number
  of changes during a slow sync therefore result in one more sync, which reads the latest state.
managerFlags: [--kube-api-qps=0.1, --kube-api-burst=1]  # One request every 10 s makes the sync slow
kubelet: {startAfter: 0, readyAfter: 0}
objects:
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata: {name: web}
  spec:
    replicas: 2
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec: {containers: [{name: c, image: 'app:1'}]}
actions:
- {at: 1, do: patch, kind: ReplicaSet, name: web, patch: {metadata: {annotations: {n: '1'}}}}
- {at: 2, do: patch, kind: ReplicaSet, name: web, patch: {metadata: {annotations: {n: '2'}}}}
- {at: 3, do: patch, kind: ReplicaSet, name: web, patch: {metadata: {annotations: {n: '3'}}}}
until: 120
expect:
- {always: [0, 60], syncs: {controller: replicaset-controller, name: web}, count: 0}  # The first sync is still running
- {at: 60, pods: {owner: web}, count: 2}
- {within: [60, 61], syncs: {controller: replicaset-controller, name: web}, count: 1}
# The second sync covers all three patches and all pod events
- {within: [70, 71], syncs: {controller: replicaset-controller, name: web}, atLeast: 2}
- {syncs: {controller: replicaset-controller, name: web}, count: 3}  # The status update triggers the third sync
- {object: ReplicaSet/web, verdict: complete}
