id: case-job-delete-by-hand-failed
title: podReplacementPolicy can delay a replacement until the old pod terminates
controller: job
reference: https://github.com/kubernetes/enhancements/issues/3939
lesson: >-
  If podReplacementPolicy is Failed, a deleted pod is not counted until its containers have exited.
  If it failed, the backoff delay starts at that point. Use this policy so that a replacement does
  not overlap a terminating pod.
kubelet: {startAfter: 0, readyAfter: 0, terminationGrace: 30, exit: {after: 1000, code: 0}}
objects:
- apiVersion: batch/v1
  kind: Job
  metadata: {name: j}
  spec:
    completions: 1
    backoffLimit: 6
    podReplacementPolicy: Failed
    template:
      spec: {restartPolicy: Never, containers: [{name: c, image: 'app:1'}]}
- apiVersion: batch/v1
  kind: Job
  metadata: {name: p}
  spec:
    completions: 1
    backoffLimit: 6
    podFailurePolicy: {rules: [{action: Count, onExitCodes: {operator: In, values: [99]}}]}
    template:
      spec: {restartPolicy: Never, containers: [{name: c, image: 'app:1'}]}
actions:
- {at: 20, do: deletePod, pick: all}
until: 120
expect:
- {always: [0, 49.9], object: Job/j, path: status.failed, equals: 0}
- {at: 30, object: Job/j, path: status.terminating, equals: 1}
- {within: [50, 52], object: Job/j, path: status.failed, equals: 1}
- {always: [20.5, 59], pods: {owner: j, deleting: false}, count: 0}
- {within: [59, 62], pods: {owner: j, deleting: false}, count: 1}
- {always: [0, 49.9], object: Job/p, path: status.failed, equals: 0}
- {at: 30, object: Job/p, path: status.terminating, equals: 1}
- {within: [50, 52], object: Job/p, path: status.failed, equals: 1}
- {always: [20.5, 59], pods: {owner: p, deleting: false}, count: 0}
- {within: [59, 62], pods: {owner: p, deleting: false}, count: 1}
