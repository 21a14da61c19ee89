id: case-job-delete-by-hand
title: A manually deleted pod immediately counts as failed
controller: job
reference: https://github.com/kubernetes/kubernetes/issues/117015
lesson: >-
  By default, a Job without a podFailurePolicy treats a pod as failed as soon as it starts
  terminating. The pod counts toward backoffLimit and is replaced after the backoff delay, even if
  it is still running during its grace period. The status.terminating field reports the number of
  terminating pods.
kubelet: {startAfter: 0, readyAfter: 0, terminationGrace: 30, exit: {after: 1000, code: 0}}
objects:
- apiVersion: batch/v1
  kind: Job
  metadata: {name: j}
  spec:
    completions: 1
    backoffLimit: 6
    template:
      spec: {restartPolicy: Never, containers: [{name: c, image: 'app:1'}]}
actions:
- {at: 20, do: deletePod, pick: oldest}
until: 120
expect:
- {within: [20, 22], object: Job/j, path: status.failed, equals: 1}
- {at: 25, object: Job/j, path: status.terminating, equals: 1}
- {always: [20.5, 29], pods: {owner: j, deleting: false}, count: 0}
- {within: [29, 32], pods: {owner: j, deleting: false}, count: 1}
- {at: 45, pods: {owner: j, deleting: true}, count: 1}
- {object: Job/j, path: status.failed, equals: 1}
- {pods: {owner: j}, count: 1}
