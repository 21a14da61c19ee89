id: case-dep-hash-collision
title: A ReplicaSet name collision increments collisionCount
controller: deployment
reference: https://github.com/kubernetes/kubernetes/issues/29735, https://github.com/kubernetes/kubernetes/issues/43449
lesson: >-
  A ReplicaSet's name contains a hash of the pod template. If a ReplicaSet that the Deployment does
  not own already has that name, the controller increments status.collisionCount, which changes the
  hash, and retries. In this case the collision occurs because the Deployment has released a
  ReplicaSet whose labels no longer match. That ReplicaSet keeps its pods, so four pods run instead
  of the desired two.
objects:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: web}
  spec:
    replicas: 2
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec: {containers: [{name: c, image: 'app:1'}]}
actions:
- at: 20
  do: patch
  kind: ReplicaSet
  name: web-7c4c765858
  patch: {metadata: {labels: {app: other}}}
until: 40
expect:
- {at: 19, pods: {}, count: 2}
- {at: 19, object: Deployment/web, path: status.collisionCount, equals: 0}
- {object: Deployment/web, path: status.collisionCount, equals: 1}
- {writes: {resource: replicasets, verb: create, code: 409}, count: 1}  # The name collision
- {writes: {resource: replicasets, verb: create, code: 201}, count: 2}
- {object: ReplicaSet/web-7c4c765858, path: 'metadata.ownerReferences[0].name', exists: false}
- {pods: {ready: true, owner: web-7c4c765858}, count: 2}
- {pods: {ready: true}, count: 4}
- {object: Deployment/web, verdict: complete}
