id: case-rs-scaledown-log
title: Scale-down compares ready times on a logarithmic scale
controller: replicaset
reference: https://github.com/kubernetes/kubernetes/issues/111443
lesson: >-
  Among otherwise equal pods, the controller prefers to delete the pod that has been ready for the
  shortest time. It rounds these durations down to a power of two (in nanoseconds) and breaks ties
  by deleting the pod with the smaller UID. In this case, the oldest of three pods is therefore
  deleted second. The coarse comparison helps to spread deletions across zones. To influence the
  order, use the pod-deletion-cost annotation.
seed: 2  # With this seed, pod c has a smaller UID than pod b
kubelet: {startAfter: 0, readyAfter: 0}
objects:
- apiVersion: v1
  kind: Pod
  metadata: {name: c, labels: {app: web}}
  spec: {nodeName: $NODE1, containers: [{name: c, image: 'app:1'}]}
actions:
- at: 10
  do: create
  object:
    apiVersion: v1
    kind: Pod
    metadata: {name: b, labels: {app: web}}
    spec: {nodeName: $NODE2, containers: [{name: c, image: 'app:1'}]}
- at: 80
  do: create
  object:
    apiVersion: v1
    kind: Pod
    metadata: {name: a, labels: {app: web}}
    spec: {nodeName: $NODE3, containers: [{name: c, image: 'app:1'}]}
- at: 100
  do: create
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: web}
    spec:
      replicas: 3
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: c, image: 'app:1'}]}
- {at: 110, do: scale, kind: ReplicaSet, name: web, replicas: 2}
- {at: 111, do: scale, kind: ReplicaSet, name: web, replicas: 1}
until: 120
expect:
- {at: 109, pods: {owner: web, ready: true}, count: 3}  # The ReplicaSet adopts all three pods
- {within: [110, 110.9], pods: {name: a, deleting: true}, count: 1}  # Ready for 30 s, which is in the 17-34 s bucket
- {at: 110.9, pods: {deleting: true}, count: 1}
- {within: [111, 112], pods: {name: c, deleting: true}, count: 1}  # c (111 s) and b (101 s) share the 69-137 s bucket
- {always: true, pods: {name: b, deleting: true}, count: 0}
- {writes: {resource: pods, verb: create, agent: replicaset-controller}, count: 0}
