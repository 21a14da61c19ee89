id: case-job-suspend-deadline-late
title: Before 1.36, a Job could fail when resumed after a long suspension
controller: job
reference: https://github.com/kubernetes/kubernetes/issues/98727, https://github.com/kubernetes/kubernetes/issues/134521
lesson: >-
  In Kubernetes 1.35 and earlier, a Job kept its startTime while it was suspended, and the
  controller checked the deadline before resetting that field. A Job that was suspended for longer
  than its activeDeadlineSeconds therefore failed as soon as it was resumed.
release: "1.35"
kubelet: {startAfter: 0, readyAfter: 0, exit: {after: 50, code: 0}}
objects:
- apiVersion: batch/v1
  kind: Job
  metadata: {name: j}
  spec:
    activeDeadlineSeconds: 60
    template:
      spec: {restartPolicy: Never, containers: [{name: c, image: 'app:1'}]}
actions:
- {at: 30, do: patch, kind: Job, name: j, patch: {spec: {suspend: true}}}
- {at: 100, do: patch, kind: Job, name: j, patch: {spec: {suspend: false}}}
until: 200
expect:
- {within: [30, 32], pods: {owner: j, deleting: false}, count: 0}
- {always: true, object: Job/j, path: status.failed, equals: 0}
- {always: [1, 99.9], object: Job/j, path: status.startTime, equals: '2026-01-01T00:00:00Z'}
- {always: [0, 99.9], object: Job/j, verdict: progressing}
- within: [100, 102]
  object: Job/j
  path: status.conditions[type=Failed].reason
  equals: DeadlineExceeded
- {event: {reason: Resumed, object: Job/j}, count: 0}
