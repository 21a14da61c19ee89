id: case-gc-propagation-nonblocking
title: Foreground deletion waits only for blocking dependents
controller: garbage-collector
reference: https://kubernetes.io/docs/concepts/architecture/garbage-collection/
lesson: >-
  Foreground deletion waits only for dependents whose owner reference sets blockOwnerDeletion. Other
  dependents are deleted too, but the owner can be removed while they are still terminating.
kubelet: {startAfter: 0, readyAfter: 1, terminationGrace: 30, overrides: [{match: {labels: {who: blocks}}, terminationGrace: 10}]}
objects:
- apiVersion: v1
  kind: ConfigMap
  metadata: {name: owner}
- apiVersion: v1
  kind: Pod
  metadata:
    name: blocks
    labels: {who: blocks}
    ownerReferences:
    - {apiVersion: v1, kind: ConfigMap, name: owner, uid: $UID, blockOwnerDeletion: true}
  spec: {containers: [{name: c, image: 'app:1'}]}
- apiVersion: v1
  kind: Pod
  metadata:
    name: does-not
    ownerReferences: [{apiVersion: v1, kind: ConfigMap, name: owner, uid: $UID}]
  spec: {containers: [{name: c, image: 'app:1'}]}
actions:
- {at: 50, do: delete, kind: ConfigMap, name: owner, propagation: Foreground}
until: 120
expect:
- {within: [50, 52], pods: {deleting: true}, count: 2}
- {always: [50, 59.9], object: ConfigMap/owner, exists: true}
- {within: [60, 62], object: ConfigMap/owner, exists: false}
- {always: [0, 79.9], object: Pod/does-not, exists: true}
- {within: [80, 82], pods: {}, count: 0}
