id: case-job-suspend-deadline-135
title: Before 1.36, a suspended Job kept its start time
controller: job
reference: https://github.com/kubernetes/kubernetes/issues/98727, https://github.com/kubernetes/kubernetes/issues/134521
lesson: >-
  In Kubernetes 1.35 and earlier, a Job kept its startTime while it was suspended. The controller
  reset the field when the Job was resumed, provided that the original deadline had not passed. In
  this case, the only difference from 1.36 is the value of startTime during the suspension.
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
- {at: 50, do: patch, kind: Job, name: j, patch: {spec: {suspend: false}}}
until: 200
expect:
- {within: [30, 32], pods: {owner: j, deleting: false}, count: 0}
- {always: true, object: Job/j, path: status.failed, equals: 0}
- {always: [1, 49.9], object: Job/j, path: status.startTime, equals: '2026-01-01T00:00:00Z'}
- {at: 52, object: Job/j, path: status.startTime, equals: '2026-01-01T00:00:50Z'}
- {within: [100, 102.5], object: Job/j, verdict: complete}
- {event: {reason: Suspended, object: Job/j}, count: 1}
- {event: {reason: Resumed, object: Job/j}, count: 1}
