id: case-ns-order-132
title: Before 1.33, namespace deletion did not wait for pods to terminate
controller: namespace
reference: https://github.com/kubernetes/kubernetes/issues/126587, https://github.com/kubernetes/kubernetes/pull/130035
release: "1.32"
lesson: >-
  In Kubernetes 1.32 and earlier, the namespace controller deleted all kinds of objects in a single
  pass. In this case, a ConfigMap that stands in for a NetworkPolicy is removed 25 seconds before
  the last pod terminates. With a real NetworkPolicy, the pods would be unprotected during that
  time.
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
- {at: 60, pods: {}, count: 2}
- {within: [50, 60], object: ConfigMap/team/policy, exists: false}
- {within: [50, 60], object: Deployment/team/web, exists: false}
- {within: [80, 115], object: Namespace/team, exists: false}
