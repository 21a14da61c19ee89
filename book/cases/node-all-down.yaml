id: case-node-all-down
title: No pods are evicted when all nodes are unreachable
controller: node-lifecycle
reference: https://github.com/kubernetes/kubernetes/issues/24597, https://github.com/kubernetes/kubernetes/issues/70501
lesson: >-
  If all nodes stop sending heartbeats, the node lifecycle controller assumes that the control plane
  has lost connectivity. It removes its NoExecute taints from all nodes, so no pods are evicted, but
  it still marks the pods as not ready. When heartbeats resume, the controller restarts the grace
  period for every node.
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
- {at: 100, do: setNodeReady, node: 2, ready: false, stopHeartbeat: true}
- {at: 100, do: setNodeReady, node: 3, ready: false, stopHeartbeat: true}
- {at: 400, do: setNodeReady, node: 1, ready: true}
- {at: 400, do: setNodeReady, node: 2, ready: true}
- {at: 400, do: setNodeReady, node: 3, ready: true}
until: 1000
expect:
- {within: [150, 160], object: Node/node-1, path: 'status.conditions[type=Ready].status', equals: Unknown}
- {within: [150, 160], object: Node/node-2, path: 'status.conditions[type=Ready].status', equals: Unknown}
- {within: [150, 160], object: Node/node-3, path: 'status.conditions[type=Ready].status', equals: Unknown}
- {at: 200, pods: {ready: true}, count: 0}
- {always: [161, 1000], object: Node/node-1, path: 'spec.taints[effect=NoExecute].key', exists: false}
- {always: true, writes: {resource: pods, verb: delete}, count: 0}
- {at: 410, pods: {ready: true}, count: 3}
- {object: Node/node-3, path: spec.taints, exists: false}
