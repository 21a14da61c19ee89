id: case-dep-fencepost
title: maxSurge rounds up and maxUnavailable rounds down
controller: deployment
reference: https://github.com/kubernetes/kubernetes/issues/21922
lesson: >-
  Percentages are rounded up for maxSurge and down for maxUnavailable, so 25% of 10 replicas allows
  3 extra pods and 2 unavailable pods. If both values resolve to 0, the controller uses a
  maxUnavailable of 1 so that the rolling update can make progress. For a Deployment with one
  replica and no surge, this causes a brief outage.
kubelet: {startAfter: 0, readyAfter: 1}
objects:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: ten}
  spec:
    replicas: 10
    selector: {matchLabels: {app: ten}}
    template:
      metadata: {labels: {app: ten}}
      spec: {containers: [{name: c, image: 'app:1'}]}
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: one}
  spec:
    replicas: 1
    strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 25%}}
    selector: {matchLabels: {app: one}}
    template:
      metadata: {labels: {app: one}}
      spec: {containers: [{name: c, image: 'app:1'}]}
actions:
- {at: 10, do: setImage, kind: Deployment, name: ten, image: 'app:2'}
- {at: 10, do: setImage, kind: Deployment, name: one, image: 'app:2'}
until: 40
expect:
- {within: [10, 11], pods: {labels: {app: ten}, deleting: false}, equals: 13}  # 10 replicas plus a surge of 3
- {always: [5, 40], pods: {labels: {app: ten}, ready: true, deleting: false}, atLeast: 8}
- {within: [10, 12], pods: {labels: {app: one}, ready: true, deleting: false}, equals: 0}
- {always: [0, 40], pods: {labels: {app: one}, deleting: false}, atMost: 1}  # No surge, so the old pod is deleted first
- {object: Deployment/ten, verdict: complete}
- {object: Deployment/one, verdict: complete}
