id: case-rs-scaledown-log-exact
title: In 1.20, scale-down compared exact ready times
controller: replicaset
reference: https://github.com/kubernetes/kubernetes/issues/111443
lesson: >-
  Kubernetes 1.20 compared exact timestamps and deleted the pod that became ready most
  recently. In this case, the controller deletes pod b, which has been ready for 101 seconds, and
  keeps pod c, which has been ready for 111 seconds. Since 1.22, it can choose differently, which
  surprised users who relied on this order.
release: "1.20"
seed: 2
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
- {within: [110, 110.9], pods: {name: a, deleting: true}, count: 1}
- {at: 110.9, pods: {deleting: true}, count: 1}
- {within: [111, 112], pods: {name: b, deleting: true}, count: 1}
- {always: true, pods: {name: c, deleting: true}, count: 0}
