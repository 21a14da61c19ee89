id: case-node-evict
title: Replacing the pods of a failed node takes almost six minutes
controller: node-lifecycle
reference: https://github.com/kubernetes/kubernetes/issues/120815
lesson: >-
  A node is marked unreachable after 50 seconds without a heartbeat. It then gets a NoExecute taint,
  which pods tolerate for 300 seconds by default. Only then are its pods evicted and replaced. The
  old pods stay in the Terminating state because the kubelet cannot confirm that they have stopped.
nodes: 3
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
- {at: 100, do: setNodeReady, node: 1, ready: false, stopHeartbeat: true}
until: 500
expect:
- {always: [0, 150], object: Node/node-1, path: 'status.conditions[type=Ready].status', equals: 'True'}
- {within: [150, 160], object: Node/node-1, path: 'status.conditions[type=Ready].status', equals: Unknown}
- {within: [150, 160.5], object: Node/node-1, path: 'spec.taints[effect=NoExecute].key', equals: node.kubernetes.io/unreachable}
- {at: 449, pods: {deleting: true}, count: 0}
- {within: [450, 461], pods: {deleting: true}, count: 1}
- {within: [450, 462], writes: {resource: pods, verb: create}, count: 4}
- {pods: {}, count: 4}
- {pods: {ready: true, deleting: false}, count: 3}
