id: case-job-failjob
title: The FailJob action fails a Job without retries
controller: job
reference: https://github.com/kubernetes/enhancements/issues/3329
lesson: >-
  Some failures cannot be fixed by retrying. If a pod's exit code matches a podFailurePolicy rule
  with the FailJob action, the Job fails regardless of backoffLimit. The controller adds the
  FailureTarget condition first, and adds the Failed condition once all pods have terminated.
kubelet: {startAfter: 0, readyAfter: 0, exit: {after: 5, code: 42}}
objects:
- apiVersion: batch/v1
  kind: Job
  metadata: {name: j}
  spec:
    completions: 1
    backoffLimit: 6
    podFailurePolicy:
      rules:
      - {action: FailJob, onExitCodes: {operator: In, values: [42]}}
    template:
      spec: {restartPolicy: Never, containers: [{name: c, image: 'app:1'}]}
until: 30
expect:
- {within: [5, 8], object: Job/j, path: 'status.conditions[type=FailureTarget].reason', equals: PodFailurePolicy}
- {within: [5, 8], object: Job/j, path: 'status.conditions[type=Failed].reason', equals: PodFailurePolicy}
- {object: Job/j, path: status.failed, equals: 1}
- {pods: {owner: j}, count: 1}
