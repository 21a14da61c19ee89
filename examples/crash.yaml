# The controller manager crashes during a rollout. After restarting, it reads from a stale API
# server and creates a duplicate pod. The extra pod is deleted once the API server catches up.
id: crash
title: the controller manager crashes and restarts with a stale cache
controller: replicaset
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: shop}
    spec:
      replicas: 4
      selector: {matchLabels: {app: shop}}
      template:
        metadata: {labels: {app: shop}}
        spec: {containers: [{name: shop, image: "registry.example/shop:1"}]}
actions:
  - {at: 10, do: setImage, kind: Deployment, name: shop, image: "registry.example/shop:2"}
faults:
  - {fault: crashManager, at: 12.5, restartAfter: 1}
  - {fault: staleCache, at: 12.5, behind: 2.45, for: 6}
until: 40
expect:
  - {at: 18, pods: {owner: shop-5f9c6b8985, deleting: false}, count: 5}
  - {object: Deployment/shop, verdict: complete}
  - {pods: {labels: {app: shop}}, count: 4}
