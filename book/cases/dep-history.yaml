id: case-dep-history
title: Old ReplicaSets are cleaned up in revision order
controller: deployment
reference: https://github.com/kubernetes/kubernetes/issues/82570
lesson: >-
  After a rollout completes, the controller keeps the old ReplicaSets with the highest revision
  numbers, up to revisionHistoryLimit. A rollback gives a ReplicaSet a new revision number, so even
  the oldest ReplicaSet is kept if you recently rolled back to it. Before Kubernetes 1.21, the
  controller deleted ReplicaSets in creation order. With a limit of 0, no history is kept and you
  cannot roll back.
kubelet: {startAfter: 0, readyAfter: 1}
objects:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: web}
  spec:
    replicas: 1
    revisionHistoryLimit: 2
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec: {containers: [{name: c, image: 'app:a'}]}
actions:
- {at: 10, do: setImage, kind: Deployment, name: web, image: 'app:b'}
- {at: 20, do: setImage, kind: Deployment, name: web, image: 'app:c'}
- {at: 30, do: setImage, kind: Deployment, name: web, image: 'app:a'}
- {at: 40, do: setImage, kind: Deployment, name: web, image: 'app:d'}
- {at: 60, do: patch, kind: Deployment, name: web, patch: {spec: {revisionHistoryLimit: 0}}}
until: 70
expect:
- {at: 35, object: ReplicaSet/web-9cd4bb7d6, path: "metadata.annotations['deployment.kubernetes.io/revision']", equals: '2'}
- {at: 35, object: ReplicaSet/web-8d44d6c56, path: "metadata.annotations['deployment.kubernetes.io/revision']", equals: '3'}
- {at: 35, object: ReplicaSet/web-657b995c6d, path: "metadata.annotations['deployment.kubernetes.io/revision']", equals: '4'}  # Rolling back to app:a creates revision 4
- {at: 55, object: ReplicaSet/web-9cd4bb7d6, exists: false}
- {at: 55, object: ReplicaSet/web-8d44d6c56, exists: true}
- {at: 55, object: ReplicaSet/web-657b995c6d, exists: true}
- {at: 55, object: ReplicaSet/web-75984f487b, path: "metadata.annotations['deployment.kubernetes.io/revision']", equals: '5'}
- {at: 55, object: Deployment/web, path: "metadata.annotations['deployment.kubernetes.io/revision']", equals: '5'}
- {object: ReplicaSet/web-8d44d6c56, exists: false}  # A limit of 0 deletes all old ReplicaSets
- {object: ReplicaSet/web-657b995c6d, exists: false}
- {object: ReplicaSet/web-75984f487b, exists: true}
- {object: Deployment/web, verdict: complete}
