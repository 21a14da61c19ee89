id: case-dep-surge-terminating
title: maxSurge does not count terminating pods
controller: deployment
reference: https://github.com/kubernetes/kubernetes/issues/95498
lesson: >-
  maxSurge limits the total desired replica count of a Deployment's ReplicaSets, which excludes
  terminating pods. With a long grace period, a rolling update can therefore run twice the desired
  number of pods. Make sure that the cluster has enough spare capacity, or the new pods stay Pending
  until old ones have terminated.
kubelet: {startAfter: 0, readyAfter: 10, terminationGrace: 60}
objects:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: web}
  spec:
    replicas: 15
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec:
        terminationGracePeriodSeconds: 60
        containers: [{name: c, image: 'app:1'}]
actions:
- {at: 100, do: setImage, kind: Deployment, name: web, image: 'app:2'}
until: 200
expect:
- {at: 101, pods: {}, count: 22}  # 12 old, 7 new and 3 terminating pods
- {at: 101, pods: {deleting: true}, count: 3}
- {at: 112, pods: {}, count: 29}
- {at: 124, pods: {}, count: 30}  # 15 extra pods, although maxSurge is 4
- {within: [120, 130], object: Deployment/web, path: status.terminatingReplicas, equals: 15}
- {always: [0, 200], pods: {deleting: false}, atMost: 22}
- {at: 190, pods: {}, count: 15}
