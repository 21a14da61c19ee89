id: case-job-backoff-active-133
title: In 1.33, a Job cannot update its status during backoff
controller: job
reference: https://github.com/kubernetes/kubernetes/issues/139428, https://github.com/kubernetes/kubernetes/pull/139457
lesson: >-
  While it delayed the replacement of a failed pod, the controller reported no active pods, although
  another pod was running and ready. The API server rejects such a status, so the failure was not
  counted, and the failed pod kept its finalizer until the backoff ended. The bug is fixed in 1.37
  and in patch releases of 1.34 to 1.36.
release: "1.33"
kubelet:
  startAfter: 0
  readyAfter: 0
  exit: {after: 60, code: 0}
  overrides:
  - {match: {index: 1}, exit: {after: 5, code: 1}}
objects:
- apiVersion: batch/v1
  kind: Job
  metadata: {name: j}
  spec:
    completions: 2
    parallelism: 2
    template:
      spec: {restartPolicy: Never, containers: [{name: c, image: 'app:1'}]}
until: 100
expect:
- {always: [5.5, 14.5], pods: {owner: j, phase: Failed}, count: 1}
- {always: [1, 14.5], object: Job/j, path: status.failed, equals: 0}  # The status is stale
- {always: [1, 14.5], object: Job/j, path: status.active, equals: 2}
- {at: 14.5, writes: {resource: jobs/status, code: 422}, count: 4}
- {at: 14.5, writes: {resource: pods, verb: patch, agent: job-controller}, count: 0}  # The finalizer stays
- {within: [14.5, 16.5], object: Job/j, path: status.failed, equals: 1}
- {within: [75, 77], object: Job/j, verdict: complete}
