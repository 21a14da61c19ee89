id: case-dep-no-deadline-outside-rollout
title: The progress deadline does not apply after a rollout completes
controller: deployment
reference: https://github.com/kubernetes/kubernetes/issues/106054
lesson: >-
  progressDeadlineSeconds applies only during a rollout. If too many pods become unhealthy after the
  rollout has completed, the Available condition changes but the Progressing condition does not. If
  you alert on stuck rollouts, alert on the Available condition too.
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
- {at: 100, do: setPodReady, pick: all, ready: false}
until: 1000
expect:
- {at: 101, object: Deployment/web, path: 'status.conditions[type=Available].status', equals: 'False'}
- at: 101
  object: Deployment/web
  path: status.conditions[type=Available].reason
  equals: MinimumReplicasUnavailable
- always: [5, 1000]
  object: Deployment/web
  path: status.conditions[type=Progressing].reason
  equals: NewReplicaSetAvailable
- always: [5, 1000]
  object: Deployment/web
  path: status.conditions[type=Progressing].status
  equals: 'True'
