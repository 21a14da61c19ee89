id: case-gc-propagation-orphan
title: Orphan deletion keeps the dependents running
controller: garbage-collector
reference: https://kubernetes.io/docs/concepts/architecture/garbage-collection/
lesson: >-
  With the Orphan policy, the garbage collector removes the owner reference from every dependent
  before the owner is removed. The pods keep running, but no controller replaces them if they fail.
  A new ReplicaSet with the same selector would adopt them.
kubelet: {startAfter: 0, readyAfter: 1, terminationGrace: 30}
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
- {at: 50, do: delete, kind: ReplicaSet, name: web, propagation: Orphan}
until: 120
expect:
- {at: 49, pods: {owner: web, ready: true}, count: 2}
- {within: [50, 52], object: ReplicaSet/web, exists: false}
- {pods: {ready: true}, count: 2}
- {pods: {owner: web}, count: 0}
- {always: true, pods: {deleting: true}, count: 0}
