id: case-rs-expect-delete
title: Expectations count a graceful deletion only once
controller: replicaset
reference: https://github.com/kubernetes/kubernetes/issues/22599
lesson: >-
  A graceful deletion produces at least two watch events: one when the pod gets its deletion
  timestamp, and one when the pod is removed. The controller tracks expected deletions by pod name,
  so it counts each deletion only once. Early versions counted both events, so they could mistake
  the second event for another pod's deletion and delete too many pods.
kubelet: {startAfter: 0, readyAfter: 1, terminationGrace: 30}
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
- {at: 10, do: scale, kind: ReplicaSet, name: web, replicas: 1}
- {at: 15, do: scale, kind: ReplicaSet, name: web, replicas: 0}
until: 60
expect:
- {at: 14, writes: {resource: pods, verb: delete, agent: replicaset-controller}, count: 2}
- {within: [15, 16], writes: {resource: pods, verb: delete, agent: replicaset-controller}, count: 3}
- {writes: {resource: pods, verb: delete, agent: replicaset-controller}, count: 3}
- {writes: {resource: pods, verb: create, agent: replicaset-controller}, count: 3}
- {at: 39, pods: {deleting: true}, count: 3}
- {within: [40, 41], pods: {deleting: true}, count: 1}
- {within: [45, 46], pods: {}, count: 0}
- {object: ReplicaSet/web, verdict: complete}
