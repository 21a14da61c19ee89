id: case-ds-taint
title: A NoExecute taint evicts a DaemonSet pod, but a NoSchedule taint does not
controller: daemonset
reference: https://kubernetes.io/docs/concepts/workloads/controllers/daemonset/#taints-and-tolerations
lesson: >-
  A NoSchedule taint affects only new pods. The existing DaemonSet pod keeps running even though its
  node is no longer eligible, but the pod is not replaced if you delete it. A NoExecute taint also
  evicts the running pod, unless the pod tolerates it.
nodes: 2
objects:
- apiVersion: apps/v1
  kind: DaemonSet
  metadata: {name: agent}
  spec:
    selector: {matchLabels: {app: agent}}
    template:
      metadata: {labels: {app: agent}}
      spec: {containers: [{name: c, image: 'app:1'}]}
actions:
- {at: 100, do: taintNode, node: 1, taints: [{key: k, value: v, effect: NoSchedule}]}
- {at: 150, do: deletePod, pick: oldest}
- {at: 200, do: taintNode, node: 2, taints: [{key: k, value: v, effect: NoExecute}]}
until: 260
expect:
- {always: [10, 150], pods: {node: node-1, ready: true}, count: 1}
- {always: [152, 260], pods: {node: node-1}, count: 0}
- {at: 199, object: DaemonSet/agent, path: status.desiredNumberScheduled, equals: 1}
- {always: [10, 200], pods: {node: node-2, ready: true}, count: 1}
- {always: [202, 260], pods: {}, count: 0}
- {object: DaemonSet/agent, path: status.desiredNumberScheduled, equals: 0}
