id: case-sts-ordinals
title: Changing the start ordinal of a StatefulSet replaces its pods
controller: statefulset
reference: https://github.com/kubernetes/enhancements/issues/3335
lesson: >-
  spec.ordinals.start sets the ordinal of the first pod. If you change it under OrderedReady, the
  controller first creates the missing pods in the new range, in ascending order. It then deletes
  the pods outside that range, in descending order. You can use this field to migrate replicas to
  another StatefulSet one at a time.
kubelet: {startAfter: 0, readyAfter: 10}
objects:
- apiVersion: apps/v1
  kind: StatefulSet
  metadata: {name: db}
  spec:
    replicas: 3
    ordinals: {start: 5}
    serviceName: db
    selector: {matchLabels: {app: db}}
    template:
      metadata: {labels: {app: db}}
      spec: {containers: [{name: c, image: 'app:1'}]}
actions:
- {at: 60, do: scale, kind: StatefulSet, name: db, replicas: 2}
- {at: 90, do: patch, kind: StatefulSet, name: db, patch: {spec: {replicas: 3, ordinals: {start: 0}}}}
until: 150
expect:
- {at: 5, pods: {name: db-5}, count: 1}
- {at: 5, pods: {}, count: 1}
- {within: [10, 11], pods: {name: db-6}, count: 1}
- {within: [20, 21], pods: {name: db-7}, count: 1}
- {within: [60, 62], pods: {}, count: 2}
- {at: 65, object: Pod/db-7, exists: false}
- {at: 95, pods: {}, count: 3}
- {at: 115, pods: {}, count: 5}
- {within: [120, 122], object: Pod/db-6, exists: false}
- {at: 121, object: Pod/db-5, exists: true}
- {pods: {}, count: 3}
- {object: Pod/db-0, exists: true}
- {object: StatefulSet/db, verdict: complete}
