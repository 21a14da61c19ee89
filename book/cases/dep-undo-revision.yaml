id: case-dep-undo-revision
title: A rollback gives the old ReplicaSet a new revision number
controller: deployment
reference: https://kubernetes.io/docs/concepts/workloads/controllers/deployment/#rolling-back-a-deployment
lesson: >-
  A rollback restores an earlier pod template without creating a ReplicaSet. The controller scales
  the old ReplicaSet back up, gives it the next revision number, and records its previous number in
  the revision-history annotation. As a result, the revision number that you rolled back to
  disappears from the rollout history.
kubelet: {startAfter: 0, readyAfter: 1}
objects:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: web}
  spec:
    replicas: 1
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec: {containers: [{name: c, image: 'app:a'}]}
actions:
- {at: 10, do: setImage, kind: Deployment, name: web, image: 'app:b'}
- {at: 20, do: undo, kind: Deployment, name: web, toRevision: 1}
until: 40
expect:
- {object: ReplicaSet/web-657b995c6d, path: "metadata.annotations['deployment.kubernetes.io/revision']", equals: '3'}
- {object: ReplicaSet/web-657b995c6d, path: "metadata.annotations['deployment.kubernetes.io/revision-history']", equals: '1'}
- {object: ReplicaSet/web-9cd4bb7d6, path: "metadata.annotations['deployment.kubernetes.io/revision']", equals: '2'}
- {object: Deployment/web, path: "metadata.annotations['deployment.kubernetes.io/revision']", equals: '3'}
- {event: {reason: ScalingReplicaSet, object: Deployment/web, message: ' from 0 to 1'}, count: 3}
- {object: Deployment/web, verdict: complete}
- {writes: {resource: replicasets, verb: create}, count: 2}  # The rollback creates no ReplicaSet
- {pods: {owner: web-657b995c6d, ready: true}, count: 1}
