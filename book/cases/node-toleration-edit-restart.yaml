id: case-node-toleration-edit-restart
title: Restarting the controller manager resets the eviction timer
controller: taint-eviction
reference: https://github.com/kubernetes/kubernetes/issues/102993, https://github.com/kubernetes/kubernetes/issues/108268
lesson: >-
  The taint eviction controller keeps its timers only in memory, so they start over after a restart.
  In this case, the pod tolerates the taint for 100 seconds and the controller manager restarts
  after 50 seconds, so the pod is evicted after 150 seconds.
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
- {at: 50, do: restartManager}
until: 400
expect:
- {at: 149, pods: {deleting: true}, count: 0}
- {within: [150, 151], writes: {resource: pods, verb: delete, agent: taint-eviction-controller}, count: 1}
- {pods: {}, count: 0}
