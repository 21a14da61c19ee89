id: case-ds-surge
title: With maxSurge, a DaemonSet starts the new pod before deleting the old one
controller: daemonset
reference: https://github.com/kubernetes/enhancements/issues/1591
lesson: >-
  By default, a rolling update deletes a node's old pod before it creates the new one. With
  maxSurge, a ready old pod keeps running until the new pod is available. Exactly one of maxSurge
  and maxUnavailable must be greater than 0.
nodes: 2
kubelet: {startAfter: 0, readyAfter: 10, terminationGrace: 5}
objects:
- apiVersion: apps/v1
  kind: DaemonSet
  metadata: {name: agent}
  spec:
    selector: {matchLabels: {app: agent}}
    updateStrategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}
    template:
      metadata: {labels: {app: agent}}
      spec: {containers: [{name: c, image: 'app:1'}]}
actions:
- {at: 100, do: setImage, kind: DaemonSet, name: agent, image: 'app:2'}
- at: 190
  do: patch
  kind: DaemonSet
  name: agent
  patch: {spec: {updateStrategy: {rollingUpdate: {maxUnavailable: 1}}}}
- at: 191
  do: patch
  kind: DaemonSet
  name: agent
  patch: {spec: {updateStrategy: {rollingUpdate: {maxSurge: 0}}}}
until: 200
expect:
- {at: 101, pods: {}, count: 3}
- {within: [110, 111], writes: {resource: pods, verb: delete, agent: daemonset-controller}, count: 1}
- {within: [110, 112], writes: {resource: pods, verb: create, agent: daemonset-controller}, count: 4}
- {always: [20, 200], pods: {ready: true}, atLeast: 2}
- {at: 150, pods: {}, count: 2}
- {refused: {action: patch, reason: Invalid}, count: 2}
- {object: DaemonSet/agent, verdict: complete}
