id: case-rs-node-spread-owner
title: Scale-down also counts the pods of sibling ReplicaSets
controller: replicaset
reference: https://github.com/kubernetes/kubernetes/issues/4301
lesson: >-
  When it scales down, the controller ranks each pod by the number of active pods on the same node,
  counting all ReplicaSets that have the same owner. In this case, the new ReplicaSet has one pod on
  each node, so its own pods would tie. Node 2 also runs the old ReplicaSet's pods, so the
  controller deletes the new pod on node 2.
nodes: 2
kubelet: {startAfter: 0, readyAfter: 0}
objects:
- apiVersion: v1
  kind: ConfigMap
  metadata: {name: owner}
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata:
    name: old
    ownerReferences:
    - {apiVersion: v1, kind: ConfigMap, name: owner, uid: $UID, controller: true}
  spec:
    replicas: 2
    selector: {matchLabels: {app: old}}
    template:
      metadata: {labels: {app: old}}
      spec: {nodeName: $NODE2, containers: [{name: c, image: 'app:1'}]}
- apiVersion: v1
  kind: Pod
  metadata: {name: on-1, labels: {app: new}}
  spec: {nodeName: $NODE1, containers: [{name: c, image: 'app:1'}]}
- apiVersion: v1
  kind: Pod
  metadata: {name: on-2, labels: {app: new}}
  spec: {nodeName: $NODE2, containers: [{name: c, image: 'app:1'}]}
actions:
- at: 5
  do: create
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      name: new
      ownerReferences:
      - {apiVersion: v1, kind: ConfigMap, name: owner, uid: $UID, controller: true}
    spec:
      replicas: 2
      selector: {matchLabels: {app: new}}
      template:
        metadata: {labels: {app: new}}
        spec: {containers: [{name: c, image: 'app:1'}]}
- {at: 20, do: scale, kind: ReplicaSet, name: new, replicas: 1}
until: 30
expect:
- {at: 19, pods: {owner: new, ready: true}, count: 2}
- {always: [0, 19], pods: {deleting: true}, count: 0}
- {at: 19, pods: {owner: old, node: $NODE2, ready: true}, count: 2}
- {within: [20, 21], pods: {name: on-2, deleting: true}, count: 1}
- {always: [20, 30], pods: {name: on-1, deleting: false}, count: 1}
