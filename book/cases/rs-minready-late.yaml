id: case-rs-minready-late
title: Before 1.34, pods could be reported as available late
controller: replicaset
reference: https://github.com/kubernetes/kubernetes/issues/101319, https://github.com/kubernetes/kubernetes/issues/108266
lesson: >-
  In Kubernetes 1.33 and earlier, the controller waited for the full minReadySeconds, instead of the
  remaining time, when it requeued a ReplicaSet. The work queue keeps only the earliest delayed
  requeue for each key, so the requeue for the second pod was dropped. In this case, the two pods
  become ready 30 seconds apart but are reported as available 60 seconds apart.
release: "1.33"
kubelet: {startAfter: 0, readyAfter: 10, overrides: [{match: {index: 2}, readyAfter: 40}]}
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
- {always: [0, 69.5], object: ReplicaSet/web, path: status.availableReplicas, equals: 0}
- {within: [70, 72], object: ReplicaSet/web, path: status.availableReplicas, equals: 1}
- {always: [72, 129], object: ReplicaSet/web, path: status.availableReplicas, equals: 1}
- {within: [129, 132], object: ReplicaSet/web, path: status.availableReplicas, equals: 2}
- {object: ReplicaSet/web, verdict: complete}
