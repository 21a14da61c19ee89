id: case-sts-stuck-parallel
title: A Parallel StatefulSet recovers when you revert a bad update
controller: statefulset
reference: https://github.com/kubernetes/kubernetes/issues/137409
lesson: >-
  If podManagementPolicy is Parallel, the controller does not wait for all pods to be ready before
  it continues. Once you revert the template, the broken pod belongs to an outdated revision. The
  rolling update replaces the outdated pod with the highest ordinal first, even if that pod is not
  ready. Before 1.37, the MaxUnavailableStatefulSet feature gate can prevent this.
kubelet: {startAfter: 0, readyAfter: 5, overrides: [{match: {image: 'app:bad'}, neverReady: true}]}
objects:
- apiVersion: apps/v1
  kind: StatefulSet
  metadata: {name: db}
  spec:
    replicas: 3
    serviceName: db
    podManagementPolicy: Parallel
    selector: {matchLabels: {app: db}}
    template:
      metadata: {labels: {app: db}}
      spec: {containers: [{name: c, image: 'app:1'}]}
actions:
- {at: 100, do: setImage, kind: StatefulSet, name: db, image: 'app:bad'}
- {at: 200, do: setImage, kind: StatefulSet, name: db, image: 'app:1'}
until: 250
expect:
- {always: [110, 200], pods: {ready: true}, count: 2}
- {within: [205, 212], pods: {ready: true}, count: 3}
- {object: Pod/db-2, path: 'spec.containers[0].image', equals: 'app:1'}
- {writes: {resource: pods, verb: delete, agent: statefulset-controller}, count: 2}
- {object: StatefulSet/db, verdict: complete}
