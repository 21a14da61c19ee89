id: case-sts-stuck
title: An OrderedReady StatefulSet stays stuck after you revert a bad update
controller: statefulset
reference: https://github.com/kubernetes/kubernetes/issues/67250, https://github.com/kubernetes/kubernetes/issues/60164
lesson: >-
  With the default OrderedReady policy, the controller updates a pod only when all pods are ready. A
  rolling update therefore stops, as intended, if a new pod never becomes ready. Reverting the
  template is not enough, because the controller still waits for the broken pod to become ready. You
  must delete that pod manually.
kubelet: {startAfter: 0, readyAfter: 5, overrides: [{match: {image: 'app:bad'}, neverReady: true}]}
objects:
- apiVersion: apps/v1
  kind: StatefulSet
  metadata: {name: db}
  spec:
    replicas: 3
    serviceName: db
    selector: {matchLabels: {app: db}}
    template:
      metadata: {labels: {app: db}}
      spec: {containers: [{name: c, image: 'app:1'}]}
actions:
- {at: 100, do: setImage, kind: StatefulSet, name: db, image: 'app:bad'}
- {at: 200, do: setImage, kind: StatefulSet, name: db, image: 'app:1'}
- {at: 400, do: delete, kind: Pod, name: db-2}
until: 450
expect:
- {at: 99, object: StatefulSet/db, path: status.readyReplicas, equals: 3}
- {always: [110, 400], object: Pod/db-2, path: 'spec.containers[0].image', equals: 'app:bad'}
- {always: [100, 450], object: Pod/db-1, path: 'spec.containers[0].image', equals: 'app:1'}
- {always: [110, 400], pods: {ready: true}, count: 2}
- {writes: {resource: pods, verb: delete, agent: statefulset-controller}, count: 1}
- {within: [405, 412], pods: {ready: true}, count: 3}
- {object: Pod/db-2, path: 'spec.containers[0].image', equals: 'app:1'}
- {object: StatefulSet/db, verdict: complete}
