id: case-job-deadline-first
title: activeDeadlineSeconds can expire during a backoff delay
controller: job
reference: https://kubernetes.io/docs/concepts/workloads/controllers/job/#job-termination-and-cleanup
lesson: >-
  activeDeadlineSeconds is measured from the Job's start time. If the deadline expires while the
  controller is waiting to retry, the Job fails with the reason DeadlineExceeded even though it has
  retries left.
kubelet: {startAfter: 0, readyAfter: 0, exit: {after: 5, code: 1}}
objects:
- apiVersion: batch/v1
  kind: Job
  metadata: {name: j}
  spec:
    backoffLimit: 6
    activeDeadlineSeconds: 25
    template:
      spec: {restartPolicy: Never, containers: [{name: c, image: 'app:1'}]}
until: 60
expect:
- {within: [15, 17], pods: {owner: j}, count: 2}
- {always: [0, 24.5], object: Job/j, path: 'status.conditions[type=Failed].status', notEquals: 'True'}
- {within: [24.5, 27], object: Job/j, path: 'status.conditions[type=Failed].reason', equals: DeadlineExceeded}
- {object: Job/j, path: status.failed, equals: 2}
- {object: Job/j, path: status.active, equals: 0}
- {pods: {owner: j}, count: 2}
