id: case-rs-node-spread
title: Scale-down deletes pods from the node with the most replicas
controller: replicaset
reference: https://github.com/kubernetes/kubernetes/issues/4301
lesson: >-
  If a ReplicaSet has an owner, such as a Deployment, the controller prefers to delete pods from the
  node with the most active pods of that owner's ReplicaSets. A standalone ReplicaSet ignores how
  its pods are spread. Readiness and pod deletion cost take precedence over this rule.
kubelet: {startAfter: 0, readyAfter: 0}
objects:
- apiVersion: v1
  kind: ConfigMap
  metadata: {name: owner}
- apiVersion: v1
  kind: Pod
  metadata: {name: p1, labels: {app: web}}
  spec: {nodeName: $NODE2, containers: [{name: c, image: 'app:1'}]}
- apiVersion: v1
  kind: Pod
  metadata: {name: p2, labels: {app: web}}
  spec: {nodeName: $NODE1, containers: [{name: c, image: 'app:1'}]}
- apiVersion: v1
  kind: Pod
  metadata: {name: p3, labels: {app: web}}
  spec: {nodeName: $NODE1, containers: [{name: c, image: 'app:1'}]}
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata:
    name: web
    ownerReferences:
    - {apiVersion: v1, kind: ConfigMap, name: owner, uid: $UID, controller: true}
  spec:
    replicas: 3
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec: {containers: [{name: c, image: 'app:1'}]}
actions:
- {at: 20, do: scale, kind: ReplicaSet, name: web, replicas: 2}
until: 30
expect:
- {at: 19, pods: {owner: web, ready: true}, count: 3}
- {within: [20, 21], pods: {node: $NODE1, deleting: true}, count: 1}
- {always: [20, 30], pods: {node: $NODE2, deleting: false}, count: 1}
- {writes: {resource: pods, verb: delete, agent: replicaset-controller}, count: 1}
- {object: ReplicaSet/web, verdict: complete}
