id: case-job-ttl0-edited
title: You can extend ttlSecondsAfterFinished before it expires
controller: job
reference: https://kubernetes.io/docs/concepts/workloads/controllers/ttlafterfinished/
lesson: >-
  The controller checks a finished Job's current TTL, and confirms it with the API server, before
  deleting the Job. If you increase ttlSecondsAfterFinished before it expires, the original timer
  still fires, but the Job is kept until the new TTL expires.
kubelet: {startAfter: 0, readyAfter: 0, exit: {after: 5, code: 0}}
objects:
- apiVersion: batch/v1
  kind: Job
  metadata: {name: j}
  spec:
    ttlSecondsAfterFinished: 100
    template:
      spec: {restartPolicy: Never, containers: [{name: c, image: 'app:1'}]}
actions:
- {at: 50, do: patch, kind: Job, name: j, patch: {spec: {ttlSecondsAfterFinished: 300}}}
until: 320
expect:
- {always: [0, 304], object: Job/j, exists: true}
- {within: [304, 308], object: Job/j, exists: false}
