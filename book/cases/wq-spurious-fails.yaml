id: case-wq-spurious-fails
title: Events during backoff increase the backoff delay
controller: replicaset
reference: https://github.com/kubernetes/kubernetes/issues/132805 (open)
lesson: >-
  A watch event triggers an immediate sync even if the object's key is in backoff. If that sync
  fails, the delay doubles again, no matter how little time has passed. After 30 events in 30
  seconds, the delay has reached its maximum of 1,000 seconds, so the controller can take more than
  15 minutes to retry after the problem is fixed. For a ReplicaSet, only a successful sync resets
  the failure count. Kubernetes 1.36 still behaves this way.
objects:
- apiVersion: v1
  kind: ResourceQuota
  metadata: {name: none}
  spec: {hard: {pods: '0'}}
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata: {name: calm}
  spec: &spec
    replicas: 1
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec: {containers: [{name: c, image: 'app:1'}]}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: busy}, spec: *spec}
actions:
- {at: 1, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '1'}}}}
- {at: 2, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '2'}}}}
- {at: 3, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '3'}}}}
- {at: 4, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '4'}}}}
- {at: 5, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '5'}}}}
- {at: 6, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '6'}}}}
- {at: 7, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '7'}}}}
- {at: 8, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '8'}}}}
- {at: 9, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '9'}}}}
- {at: 10, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '10'}}}}
- {at: 11, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '11'}}}}
- {at: 12, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '12'}}}}
- {at: 13, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '13'}}}}
- {at: 14, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '14'}}}}
- {at: 15, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '15'}}}}
- {at: 16, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '16'}}}}
- {at: 17, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '17'}}}}
- {at: 18, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '18'}}}}
- {at: 19, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '19'}}}}
- {at: 20, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '20'}}}}
- {at: 21, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '21'}}}}
- {at: 22, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '22'}}}}
- {at: 23, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '23'}}}}
- {at: 24, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '24'}}}}
- {at: 25, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '25'}}}}
- {at: 26, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '26'}}}}
- {at: 27, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '27'}}}}
- {at: 28, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '28'}}}}
- {at: 29, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '29'}}}}
- {at: 30, do: patch, kind: ReplicaSet, name: busy, patch: {metadata: {annotations: {n: '30'}}}}
- {at: 40, do: patch, kind: ResourceQuota, name: none, patch: {spec: {hard: {pods: '2'}}}}
until: 1100
expect:
- {always: [0, 40], pods: {}, count: 0}
- {at: 20, syncs: {controller: replicaset-controller, name: busy, failed: true}, atLeast: 20}
- {at: 31, syncs: {controller: replicaset-controller, name: busy, failed: true}, atLeast: 30}
- {at: 31, syncs: {controller: replicaset-controller, name: calm, failed: true}, atMost: 15}
- {within: [40, 83], pods: {owner: calm}, count: 1}  # Its next retry is due within 41 s
- {always: [31, 1000], syncs: {controller: replicaset-controller, name: busy, since: 31}, count: 0}
- {always: [0, 1000], pods: {owner: busy}, count: 0}
- {within: [1000, 1050], pods: {owner: busy}, count: 1}
