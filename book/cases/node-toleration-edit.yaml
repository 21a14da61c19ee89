id: case-node-toleration-edit
title: Increasing tolerationSeconds does not postpone a pending eviction
controller: taint-eviction
reference: https://github.com/kubernetes/kubernetes/issues/102993, https://github.com/kubernetes/kubernetes/issues/108268
lesson: >-
  The controller schedules an eviction when a node is tainted or when a pod is assigned to a tainted
  node. If you increase tolerationSeconds after that, the pod is still evicted at the original time.
nodes: 1
node: {taints: [{key: k, value: v, effect: NoExecute}]}
kubelet: {scheduleAfter: 0, startAfter: 0, terminationGrace: 1}
objects:
- apiVersion: v1
  kind: Pod
  metadata: {name: p}
  spec:
    containers: [{name: c, image: 'app:1'}]
    tolerations: [{key: k, operator: Exists, effect: NoExecute, tolerationSeconds: 100}]
actions:
- {at: 10, do: patch, kind: Pod, name: p, type: merge, patch: {spec: {tolerations: [{key: k, operator: Exists, effect: NoExecute, tolerationSeconds: 200}]}}}
until: 400
expect:
- {at: 99, pods: {deleting: true}, count: 0}
- {within: [100, 101], writes: {resource: pods, verb: delete, agent: taint-eviction-controller}, count: 1}
- {pods: {}, count: 0}
