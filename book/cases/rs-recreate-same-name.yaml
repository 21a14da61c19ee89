id: case-rs-recreate-same-name
title: A recreated ReplicaSet does not inherit old expectations
controller: replicaset
reference: kubernetes/kubernetes, the test TestExpectationsOnRecreate
lesson: >-
  Expectations are keyed by namespace and name, so the controller clears them when a ReplicaSet is
  deleted. Otherwise, a new ReplicaSet with the same name would wait up to five minutes for its
  predecessor's pods. In this case, the new ReplicaSet creates its pods immediately, even though the
  pod watch is stalled.
faults:
- {fault: stallWatch, resource: pods, until: 7}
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
- {at: 5, do: delete, kind: ReplicaSet, name: web, propagation: Orphan}
- at: 6
  do: create
  object:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: web}
    spec:
      replicas: 3
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: c, image: 'app:1'}]}
until: 30
expect:
- {within: 1, writes: {resource: pods, verb: create, agent: replicaset-controller}, count: 3}
- {always: [1, 5.9], writes: {resource: pods, verb: create, agent: replicaset-controller}, count: 3}
- {within: [5, 6], object: ReplicaSet/web, exists: false}
- {within: [6, 6.9], writes: {resource: pods, verb: create, agent: replicaset-controller}, count: 6}
- {always: [7, 30], writes: {resource: pods, verb: create, agent: replicaset-controller}, count: 6}
- {pods: {owner: web, ready: true}, count: 3}
- {object: ReplicaSet/web, verdict: complete}
