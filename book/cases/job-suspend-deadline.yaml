id: case-job-suspend-deadline
title: Suspending a Job resets its active deadline
controller: job
reference: https://github.com/kubernetes/kubernetes/issues/98727, https://github.com/kubernetes/kubernetes/issues/134521
lesson: >-
  The activeDeadlineSeconds timer does not run while a Job is suspended. Resuming the Job resets
  startTime, which restarts the timer. Pods that are terminated because of the suspension do not
  count as failed. Since Kubernetes 1.36, startTime is unset while the Job is suspended.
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
- {always: [31, 99], object: Job/j, path: status.startTime, exists: false}
- {at: 102, object: Job/j, path: status.startTime, equals: '2026-01-01T00:01:40Z'}
- {within: [150, 152.5], object: Job/j, verdict: complete}
- {event: {reason: Suspended, object: Job/j}, count: 1}
- {event: {reason: Resumed, object: Job/j}, count: 1}
