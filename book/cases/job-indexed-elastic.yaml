id: case-job-indexed-elastic
title: A running Indexed Job can be scaled down
controller: job
reference: https://github.com/kubernetes/enhancements/issues/3715
lesson: >-
  You can scale down a running Indexed Job by changing completions and parallelism together. The
  controller deletes the pods whose indexes are now out of range, and does not count them as failed.
kubelet: {startAfter: 0, readyAfter: 0, exit: {after: 100, code: 0}}
objects:
- apiVersion: batch/v1
  kind: Job
  metadata: {name: j}
  spec:
    completions: 5
    parallelism: 5
    completionMode: Indexed
    template:
      spec: {restartPolicy: Never, containers: [{name: c, image: 'app:1'}]}
actions:
- {at: 20, do: patch, kind: Job, name: j, patch: {spec: {completions: 3, parallelism: 3}}}
until: 200
expect:
- {within: [20, 22], pods: {owner: j, deleting: false}, count: 3}
- {within: [100, 103], object: Job/j, verdict: complete}
- {object: Job/j, path: status.completedIndexes, equals: '0-2'}
- {object: Job/j, path: status.succeeded, equals: 3}
- {always: true, object: Job/j, path: status.failed, equals: 0}
