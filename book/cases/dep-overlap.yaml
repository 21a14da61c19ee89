id: case-dep-overlap
title: Two Deployments with the same selector do not delete each other's pods
controller: deployment
reference: https://github.com/kubernetes/kubernetes/issues/24152
lesson: >-
  A controller counts only the pods and ReplicaSets whose owner references point to it, and adopts
  only objects that have no controller. Two Deployments with the same selector can therefore
  coexist. In early versions, ownership was based on labels alone, and the two Deployments kept
  undoing each other's changes.
objects:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: a}
  spec:
    replicas: 2
    selector: {matchLabels: {app: x}}
    template:
      metadata: {labels: {app: x}}
      spec: {containers: [{name: c, image: 'app:1'}]}
actions:
- at: 1
  do: create
  object:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: b}
    spec:
      replicas: 3
      selector: {matchLabels: {app: x}}
      template:
        metadata: {labels: {app: x}}
        spec: {containers: [{name: c, image: 'app:1'}]}
- {at: 50, do: delete, kind: Deployment, name: a}
until: 60
expect:
- {always: [2, 50], pods: {deleting: false}, count: 5}
- {at: 49, object: Deployment/a, verdict: complete}
- {at: 49, writes: {since: 5}, count: 0}  # Both Deployments are stable
- {at: 49, object: Deployment/b, verdict: complete}
- {always: [5, 49], object: Deployment/a, path: status.replicas, equals: 2}
- {object: Deployment/b, verdict: complete}
- {pods: {}, count: 3}
