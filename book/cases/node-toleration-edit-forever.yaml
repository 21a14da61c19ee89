id: case-node-toleration-edit-forever
title: Removing tolerationSeconds cancels a pending eviction
controller: taint-eviction
reference: https://github.com/kubernetes/kubernetes/issues/102993, https://github.com/kubernetes/kubernetes/issues/108268
lesson: >-
  A toleration without tolerationSeconds never expires. If you remove the field before the pod is
  evicted, the controller cancels the eviction and records an event.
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
- {at: 10, do: patch, kind: Pod, name: p, type: merge, patch: {spec: {tolerations: [{key: k, operator: Exists, effect: NoExecute}]}}}
until: 400
expect:
- {event: {reason: TaintManagerEviction, message: Cancelling deletion of Pod}, count: 1}
- {always: true, writes: {resource: pods, verb: delete}, count: 0}
- {pods: {ready: true}, count: 1}
