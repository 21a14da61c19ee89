id: case-podgc-node-gone
title: The pods of a deleted Node are garbage collected
controller: pod-garbage-collector
reference: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle/#pod-garbage-collection
lesson: >-
  After a Node is deleted, there is no kubelet to terminate its pods. The pod garbage collector
  checks for such pods every 20 seconds. It waits another 40 seconds in case the Node appears, and
  confirms with the API server that the Node does not exist. It then marks each unfinished pod as
  Failed, adds the DisruptionTarget condition, and force-deletes all of the pods.
nodes: 1
objects:
- apiVersion: v1
  kind: Pod
  metadata: {name: p}
  spec: {containers: [{name: c, image: 'app:1'}]}
actions:
- {at: 105, do: removeNode, node: 1}
until: 250
expect:
- {at: 144, pods: {phase: Running}, count: 1}
- {within: [160, 181], writes: {resource: pods/status, verb: patch, agent: pod-garbage-collector-controller}, count: 1}
- {within: [160, 181], writes: {resource: pods, verb: delete, agent: pod-garbage-collector-controller}, count: 1}
- {within: [160, 181], object: Pod/p, path: 'status.conditions[type=DisruptionTarget].reason', equals: DeletionByPodGC}
- {pods: {}, count: 0}
