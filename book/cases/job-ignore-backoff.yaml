id: case-job-ignore-backoff
title: Ignored disruptions still increase the backoff delay
controller: job
reference: https://github.com/kubernetes/kubernetes/issues/130881 (open)
lesson: >-
  A podFailurePolicy rule with the Ignore action excludes a failed pod from status.failed, but the
  failure still increases the backoff delay. If three pods are evicted together, their replacements
  are created 40 seconds later. Users have reported this as a bug, but the delay was added
  deliberately to protect the control plane.
kubelet: {startAfter: 0, readyAfter: 0, exit: {after: 100, code: 137, podConditions: [{type: DisruptionTarget, status: 'True'}]}, overrides: [{match: {indexFrom: 4}, exit: {after: 1000, code: 0}}]}
objects:
- apiVersion: batch/v1
  kind: Job
  metadata: {name: j}
  spec:
    completions: 3
    parallelism: 3
    backoffLimit: 0
    podFailurePolicy:
      rules:
      - {action: Ignore, onPodConditions: [{type: DisruptionTarget}]}
    template:
      spec: {restartPolicy: Never, containers: [{name: c, image: 'app:1'}]}
until: 300
expect:
- {always: [0.1, 138], pods: {owner: j}, count: 3}
- {within: [138, 142], pods: {owner: j}, count: 6}
- {always: true, object: Job/j, path: status.failed, equals: 0}
- {object: Job/j, verdict: progressing}
