id: case-job-waves
title: Each failed pod of a parallel Job doubles the backoff delay
controller: job
reference: https://github.com/kubernetes/website/pull/54415
lesson: >-
  The backoff delay doubles with each failed pod, rather than with each round of retries. If pods
  fail in pairs, the delays are 20, 80 and 320 seconds, which is much longer than you might expect
  from the documentation.
kubelet: {startAfter: 0, readyAfter: 0, exit: {after: 30, code: 42}}
objects:
- apiVersion: batch/v1
  kind: Job
  metadata: {name: j}
  spec:
    completions: 8
    parallelism: 2
    backoffLimit: 6
    template:
      spec: {restartPolicy: Never, containers: [{name: c, image: 'app:1'}]}
until: 600
expect:
- {always: [0.1, 49], pods: {owner: j}, count: 2}
- {within: [50, 52], pods: {owner: j}, count: 4}
- {within: [160, 163], pods: {owner: j}, count: 6}
- {within: [511, 515], pods: {owner: j}, count: 8}
- {within: [543, 548], object: Job/j, path: 'status.conditions[type=Failed].reason', equals: BackoffLimitExceeded}
- {object: Job/j, path: status.failed, equals: 8}
- {pods: {owner: j}, count: 8}
