# A node drain that respects a PodDisruptionBudget: pods are evicted one at a time.
id: drain
title: a node is drained under a disruption budget
controller: disruption
nodes: 3
objects:
  - apiVersion: v1
    kind: Service
    metadata: {name: web}
    spec: {selector: {app: web}, ports: [{port: 80}]}
  - apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: web}
    spec: {maxUnavailable: 1, selector: {matchLabels: {app: web}}}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 4
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: web, image: "registry.example/web:1"}]}
actions:
  - {at: 60, do: drain, node: 1}
until: 150
expect:
  # Node 1 runs two of the pods, but the budget initially allows only one eviction.
  - {at: 61, object: PodDisruptionBudget/web, path: status.currentHealthy, equals: 3}
  - {object: Deployment/web, verdict: complete}
