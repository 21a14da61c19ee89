# A ReplicaSet replaces a deleted pod and is then scaled down.
id: lost-pod
title: a pod is deleted, then the ReplicaSet is scaled down
controller: replicaset
nodes: 3
kubelet: {startAfter: 1, readyAfter: 4, terminationGrace: 2}
objects:
  - apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: web}
    spec:
      replicas: 3
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: web, image: "registry.example/web:1"}]}
actions:
  - {at: 10, do: deletePod, pick: oldest}
  - {at: 20, do: scale, kind: ReplicaSet, name: web, replicas: 2}
until: 30
expect:
  - {at: 9, pods: {ready: true}, count: 3}
  - {within: [10, 11], pods: {owner: web}, count: 4} # three active, one still terminating
  - {at: 19, pods: {ready: true}, count: 3}
  - {at: 30, object: ReplicaSet/web, path: status.replicas, equals: 2}
  - {object: ReplicaSet/web, verdict: complete}
