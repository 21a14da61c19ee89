id: case-node-rate
title: Two failed nodes get their NoExecute taints 10 seconds apart
controller: node-lifecycle
reference: https://kubernetes.io/docs/concepts/architecture/nodes/#rate-limits-on-eviction
lesson: >-
  An unhealthy node immediately gets a NoSchedule taint, so that no new pods are scheduled to it.
  The NoExecute taint causes evictions, so it is rate-limited, normally to one node per zone every
  10 seconds. This limit leaves time to react if the controller wrongly marks many nodes as
  unhealthy.
nodes: 5
actions:
- {at: 100, do: setNodeReady, node: 1, ready: false, stopHeartbeat: true}
- {at: 100, do: setNodeReady, node: 2, ready: false, stopHeartbeat: true}
until: 200
expect:
- {within: [150, 160.5], object: Node/node-1, path: 'spec.taints[effect=NoSchedule].key', equals: node.kubernetes.io/unreachable}
- {within: [150, 160.5], object: Node/node-2, path: 'spec.taints[effect=NoSchedule].key', equals: node.kubernetes.io/unreachable}
- {within: [150, 160.5], object: Node/node-1, path: 'spec.taints[effect=NoExecute].key', equals: node.kubernetes.io/unreachable}
- {always: [0, 164], object: Node/node-2, path: 'spec.taints[effect=NoExecute].key', exists: false}
- {within: [164, 171], object: Node/node-2, path: 'spec.taints[effect=NoExecute].key', equals: node.kubernetes.io/unreachable}
