id: case-job-ignore-backoff-one
title: One ignored disruption delays the replacement pod by 10 seconds
controller: job
reference: https://github.com/kubernetes/kubernetes/issues/130881 (open)
lesson: >-
  Even if the pod failure policy ignores an evicted pod, the controller waits 10 seconds before
  replacing it, as it does for any other failure. The delay doubles with each failed pod, so three
  simultaneous evictions cause a 40-second delay.
kubelet: {startAfter: 0, readyAfter: 0, exit: {after: 1000, code: 0}, overrides: [{match: {index: 1}, exit: {after: 100, code: 137, podConditions: [{type: DisruptionTarget, status: 'True'}]}}]}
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
- {always: [0.1, 109], pods: {owner: j}, count: 3}
- {within: [109, 112], pods: {owner: j}, count: 4}
- {always: true, object: Job/j, path: status.failed, equals: 0}
- {object: Job/j, verdict: progressing}
