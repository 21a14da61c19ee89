id: case-ns-order
title: Namespace deletion removes pods first
controller: namespace
reference: https://github.com/kubernetes/kubernetes/issues/126587, https://github.com/kubernetes/kubernetes/pull/130035
lesson: >-
  The contents of a namespace used to be deleted in no particular order, so a NetworkPolicy could be
  removed while the pods that it protected were still running. Since Kubernetes 1.33, the controller
  deletes the pods first and waits until they are gone before it deletes anything else. Meanwhile,
  the API server rejects requests to create replacement pods.
objects:
- {apiVersion: v1, kind: Namespace, metadata: {name: team}}
- {apiVersion: v1, kind: ConfigMap, metadata: {name: policy, namespace: team}}  # Stands in for a NetworkPolicy
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: web, namespace: team}
  spec:
    replicas: 2
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec: {containers: [{name: c, image: app:1}]}
kubelet: {terminationGrace: 25}
actions:
- {at: 50, do: delete, kind: Namespace, name: team}
until: 150
expect:
- {at: 56, pods: {deleting: true}, count: 2}
- {within: [56, 81], pods: {}, count: 0}
- {always: [0, 80], object: ConfigMap/team/policy, exists: true}
- {always: [0, 80], object: Deployment/team/web, exists: true}
- {writes: {resource: pods, verb: create, code: 201}, count: 2}  # The deleted pods are not replaced
- {writes: {resource: pods, verb: create, code: 403}, atLeast: 1}
- {within: [80, 115], object: Namespace/team, exists: false}
