# A stuck rolling update is rolled back. The new pods never become ready, but the Deployment stays
# within maxUnavailable.
id: undo
title: a bad image is rolled out, and rolled back
controller: deployment
nodes: 3
kubelet:
  startAfter: 1s..3s
  overrides:
    - {match: {image: "registry.example/shop:2"}, neverReady: true}
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: shop}
    spec:
      replicas: 4
      progressDeadlineSeconds: 30
      selector: {matchLabels: {app: shop}}
      template:
        metadata: {labels: {app: shop}}
        spec: {containers: [{name: shop, image: "registry.example/shop:1"}]}
actions:
  - {at: 10, do: setImage, kind: Deployment, name: shop, image: "registry.example/shop:2"}
  - {at: 15, do: status, kind: Deployment, name: shop}
  - {at: 50, do: status, kind: Deployment, name: shop}
  - {at: 60, do: undo, kind: Deployment, name: shop}
  - {at: 80, do: history, kind: Deployment, name: shop}
until: 90
expect:
  - {always: [10, 90], pods: {ready: true}, atLeast: 3} # maxUnavailable: 25% of 4
  - {at: 55, object: Deployment/shop, verdict: failing}
  - {object: Deployment/shop, verdict: complete}
