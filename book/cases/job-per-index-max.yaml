id: case-job-per-index-max
title: With maxFailedIndexes set to 0, one failed index fails the Job
controller: job
reference: https://github.com/kubernetes/enhancements/issues/3850
lesson: >-
  maxFailedIndexes limits how many indexes can fail permanently. If it is 0, the Job fails as soon
  as one index runs out of retries, and the controller terminates the pods of all other indexes.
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
    maxFailedIndexes: 0
    template:
      spec: {restartPolicy: Never, containers: [{name: c, image: 'app:1'}]}
until: 100
expect:
- {within: [30, 33], object: Job/j, path: 'status.conditions[type=Failed].reason', equals: MaxFailedIndexesExceeded}
- {within: [30, 33], pods: {owner: j, phase: Running}, count: 0}
- {object: Job/j, path: status.failedIndexes, equals: '1'}
