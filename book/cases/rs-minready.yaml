id: case-rs-minready
title: minReadySeconds with pods that become ready at different times
controller: replicaset
reference: >-
  https://github.com/kubernetes/kubernetes/issues/101319,
  https://github.com/kubernetes/kubernetes/issues/108266
lesson: >-
  A pod becomes available once it has been ready for minReadySeconds. No watch
  event occurs at that moment, so the controller must requeue the ReplicaSet
  with a delay. Since Kubernetes 1.34, it schedules the requeue for the time
  when the next pod will become available, so both pods in this case are
  reported on time.
kubelet:
  startAfter: 0
  readyAfter: 10
  overrides: [{match: {index: 2}, readyAfter: 40}]
objects:
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata: {name: web}
  spec:
    replicas: 2
    minReadySeconds: 60
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec: {containers: [{name: c, image: 'app:1'}]}
until: 200
expect:
- {within: [10, 11], pods: {ready: true}, count: 1}
- {within: [40, 41], pods: {ready: true}, count: 2}
- always: [0, 69.5]
  object: ReplicaSet/web
  path: status.availableReplicas
  equals: 0
- within: [69.5, 71]
  object: ReplicaSet/web
  path: status.availableReplicas
  equals: 1
- always: [71, 99.5]
  object: ReplicaSet/web
  path: status.availableReplicas
  equals: 1
- within: [99.5, 101]
  object: ReplicaSet/web
  path: status.availableReplicas
  equals: 2
- {object: ReplicaSet/web, verdict: complete}
