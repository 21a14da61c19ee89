id: case-gc-propagation-foreground
title: Foreground deletion removes the owner after its dependents
controller: garbage-collector
reference: https://kubernetes.io/docs/concepts/architecture/garbage-collection/
lesson: >-
  With foreground deletion, the owner gets a deletion timestamp and the foregroundDeletion
  finalizer. It remains until all of its blocking dependents have been removed, which can take their
  whole grace period. Use this policy if you need to know that none of the owner's pods are still
  running once the owner is gone.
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
- {at: 50, do: delete, kind: ReplicaSet, name: web, propagation: Foreground}
until: 120
expect:
- {at: 49, pods: {owner: web, ready: true}, count: 2}
- at: 51
  object: ReplicaSet/web
  path: metadata.finalizers
  contains: foregroundDeletion
- {at: 51, object: ReplicaSet/web, path: metadata.deletionTimestamp, exists: true}
- {always: [50, 80], object: ReplicaSet/web, exists: true}
- {within: [50, 52], pods: {deleting: true}, count: 2}
- {always: [0, 79.9], pods: {}, atMost: 2}  # The deleted pods are not replaced
- {within: [80, 82], object: ReplicaSet/web, exists: false}
- {pods: {}, count: 0}
