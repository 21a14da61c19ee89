id: case-gc-propagation-background
title: Background deletion removes the owner before its dependents
controller: garbage-collector
reference: https://kubernetes.io/docs/concepts/architecture/garbage-collection/
lesson: >-
  With background deletion, the API server removes the owner immediately, unless it has finalizers.
  The garbage collector then deletes the dependents that have no other owner. The pods keep running
  during their grace period, even though their owner no longer exists.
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
- {at: 50, do: delete, kind: ReplicaSet, name: web, propagation: Background}
until: 120
expect:
- {at: 49, pods: {owner: web, ready: true}, count: 2}
- {within: [50, 51], object: ReplicaSet/web, exists: false}
- {within: [50, 52], pods: {deleting: true}, count: 2}
- {always: [1, 79.9], pods: {}, count: 2}
- {within: [80, 82], pods: {}, count: 0}
