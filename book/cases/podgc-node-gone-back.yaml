id: case-podgc-node-gone-back
title: Pods survive if their Node is recreated in time
controller: pod-garbage-collector
reference: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle/#pod-garbage-collection
lesson: >-
  If a deleted Node is recreated within the 40-second quarantine period, its pods are kept, because
  the pod garbage collector checks for the Node again before it deletes them.
nodes: 1
objects:
- apiVersion: v1
  kind: Pod
  metadata: {name: p}
  spec: {containers: [{name: c, image: 'app:1'}]}
actions:
- {at: 105, do: removeNode, node: 1}
- {at: 140, do: create, object: {apiVersion: v1, kind: Node, metadata: {name: node-1}}}
until: 250
expect:
- {always: true, writes: {resource: pods, verb: delete}, count: 0}
- {pods: {phase: Running, ready: true}, count: 1}
