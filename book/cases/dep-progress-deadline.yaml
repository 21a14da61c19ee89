id: case-dep-progress-deadline
title: Exceeding the progress deadline does not trigger a rollback
controller: deployment
reference: https://github.com/kubernetes/kubernetes/issues/34458, https://github.com/kubernetes/kubernetes/issues/49637
lesson: >-
  The controller reports a stalled rollout but does not roll it back. The deadline is measured from
  the last time that the rollout made progress, and the status is updated about one second after the
  deadline expires. A rolling update deletes available old pods only within maxUnavailable. You or
  your deployment pipeline must check the Progressing condition and roll back.
kubelet:
  readyAfter: 1
  overrides: [{match: {image: 'app:bad'}, neverReady: true}]
objects:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: web}
  spec:
    replicas: 3
    progressDeadlineSeconds: 60
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec: {containers: [{name: c, image: 'app:1'}]}
actions:
- {at: 100, do: setImage, kind: Deployment, name: web, image: 'app:bad'}
- {at: 200, do: setImage, kind: Deployment, name: web, image: 'app:1'}
until: 300
expect:
- at: 159
  object: Deployment/web
  path: status.conditions[type=Progressing].status
  equals: 'True'
- within: [160, 163]
  object: Deployment/web
  path: status.conditions[type=Progressing].reason
  equals: ProgressDeadlineExceeded
- always: [163, 200]
  object: Deployment/web
  path: status.conditions[type=Progressing].status
  equals: 'False'
- {at: 180, object: Deployment/web, path: 'status.conditions[type=Available].status', equals: 'True'}
- {at: 180, object: Deployment/web, path: status.unavailableReplicas, equals: 1}
- {at: 180, object: Deployment/web, path: status.updatedReplicas, equals: 1}
- {at: 180, object: Deployment/web, verdict: failing}
- {at: 199, writes: {since: 163}, count: 0}  # No automatic rollback
- {always: [163, 199], pods: {}, count: 4}
- {always: [163, 199], pods: {ready: true}, count: 3}
- {object: Deployment/web, path: 'status.conditions[type=Progressing].reason', equals: NewReplicaSetAvailable}
- {object: Deployment/web, verdict: complete}
- {pods: {}, count: 3}
