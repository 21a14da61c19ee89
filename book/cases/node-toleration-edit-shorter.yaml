id: case-node-toleration-edit-shorter
title: Decreasing tolerationSeconds does not speed up a pending eviction
controller: taint-eviction
reference: https://github.com/kubernetes/kubernetes/issues/102993, https://github.com/kubernetes/kubernetes/issues/108268
lesson: >-
  Once the eviction timer has started, decreasing tolerationSeconds does not change when the pod is
  evicted. To remove the pod sooner, delete it yourself.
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
- {at: 10, do: patch, kind: Pod, name: p, type: merge, patch: {spec: {tolerations: [{key: k, operator: Exists, effect: NoExecute, tolerationSeconds: 20}]}}}
until: 400
expect:
- {at: 99, pods: {deleting: true}, count: 0}
- {within: [100, 101], writes: {resource: pods, verb: delete, agent: taint-eviction-controller}, count: 1}
- {pods: {}, count: 0}
