id: case-job-ttl0
title: A Job with a TTL of 0 is deleted as soon as it finishes
controller: job
reference: https://kubernetes.io/docs/concepts/workloads/controllers/ttlafterfinished/
lesson: >-
  If ttlSecondsAfterFinished is 0, a Job and its pods are deleted as soon as the Job finishes. Set a
  longer TTL if you need to read the status or logs afterward. The TTL starts when the Complete or
  Failed condition is set, which can be later than when the last pod exits.
kubelet: {startAfter: 0, readyAfter: 0, exit: {after: 5, code: 0}}
objects:
- apiVersion: batch/v1
  kind: Job
  metadata: {name: j}
  spec:
    ttlSecondsAfterFinished: 0
    template:
      spec: {restartPolicy: Never, containers: [{name: c, image: 'app:1'}]}
until: 20
expect:
- {always: [0, 5], object: Job/j, exists: true}
- {within: [6, 8], object: Job/j, exists: false}
- {within: [6, 8], pods: {}, count: 0}
