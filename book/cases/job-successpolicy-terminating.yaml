id: case-job-successpolicy-terminating
title: A Job is not Complete until its remaining pods terminate
controller: job
reference: https://github.com/kubernetes/kubernetes/issues/123775
lesson: >-
  When a Job meets its successPolicy, the controller deletes the remaining pods and waits for them
  to terminate before it adds the Complete condition. Before Kubernetes 1.31, it added the condition
  immediately, so a completed Job could still have running pods.
kubelet: {startAfter: 0, readyAfter: 0, terminationGrace: 20, exit: {after: 1000, code: 0}, overrides: [{match: {jobIndex: 0}, exit: {after: 10, code: 0}}]}
objects:
- apiVersion: batch/v1
  kind: Job
  metadata: {name: j}
  spec:
    completions: 3
    parallelism: 3
    completionMode: Indexed
    successPolicy: {rules: [{succeededIndexes: '0'}]}
    template:
      spec: {restartPolicy: Never, containers: [{name: c, image: 'app:1'}]}
until: 60
expect:
- {within: [10, 12], object: Job/j, path: 'status.conditions[type=SuccessCriteriaMet].status', equals: 'True'}
- {within: [10, 12], pods: {owner: j, deleting: true}, count: 2}
- {always: [0, 30], object: Job/j, path: 'status.conditions[type=Complete].status', notEquals: 'True'}
- {within: [30, 34], object: Job/j, path: 'status.conditions[type=Complete].status', equals: 'True'}
- {object: Job/j, path: status.succeeded, equals: 1}
- {object: Job/j, path: status.failed, equals: 0}
- {object: Job/j, path: status.completedIndexes, equals: '0'}
- {object: Job/j, path: status.completionTime, equals: '2026-01-01T00:00:32Z'}  # After the last pod has terminated
