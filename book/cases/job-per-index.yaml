id: case-job-per-index
title: backoffLimitPerIndex isolates a failing index
controller: job
reference: https://github.com/kubernetes/enhancements/issues/3850
lesson: >-
  backoffLimitPerIndex gives each index its own retry limit and backoff delay, so one failing index
  cannot use up the retries of the others. The Job lists that index in status.failedIndexes. Without
  other limits, it fails only after all other indexes have finished.
kubelet: {startAfter: 0, readyAfter: 0, exit: {after: 60, code: 0}, overrides: [{match: {jobIndex: 1}, exit: {after: 10, code: 1}}]}
objects:
- apiVersion: batch/v1
  kind: Job
  metadata: {name: j}
  spec:
    completions: 3
    parallelism: 3
    completionMode: Indexed
    backoffLimitPerIndex: 1
    template:
      spec: {restartPolicy: Never, containers: [{name: c, image: 'app:1'}]}
until: 100
expect:
- {always: [0.1, 19], pods: {owner: j}, count: 3}
- {within: [19, 22], pods: {owner: j}, count: 4}
- {within: [30, 32], object: Job/j, path: status.failedIndexes, equals: '1'}
- {always: [0, 59], object: Job/j, verdict: progressing}
- {within: [60, 63], object: Job/j, path: 'status.conditions[type=Failed].reason', equals: FailedIndexes}
- {object: Job/j, path: status.completedIndexes, equals: '0,2'}
- {object: Job/j, path: status.failed, equals: 2}
- {object: Job/j, path: status.succeeded, equals: 2}
- {pods: {owner: j}, count: 4}
