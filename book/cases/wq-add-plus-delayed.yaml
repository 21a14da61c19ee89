id: case-wq-add-plus-delayed
title: Enqueuing a key does not cancel its delayed requeue
controller: ttlafterfinished
reference: https://github.com/kubernetes/kubernetes/issues/126027
lesson: >-
  A delayed requeue stays scheduled even if the same key is enqueued and processed in the meantime.
  A controller must therefore check the object's current state instead of assuming that its deadline
  has arrived. In this case, a Job's TTL is increased from five hours to ten after the first hour.
  The original requeue still triggers a sync after five hours, but the controller keeps the Job.
kubelet: {startAfter: 0, readyAfter: 0, exit: {after: 5, code: 0}}
objects:
- apiVersion: batch/v1
  kind: Job
  metadata: {name: j}
  spec:
    ttlSecondsAfterFinished: 18000
    template:
      spec: {restartPolicy: Never, containers: [{name: c, image: 'app:1'}]}
actions:
- {at: 3600, do: patch, kind: Job, name: j, patch: {spec: {ttlSecondsAfterFinished: 36000}}}
until: 36100
expect:
- {at: 3601, syncs: {controller: ttl-after-finished-controller, since: 3600}, count: 1}
- {always: [3601, 18000], syncs: {controller: ttl-after-finished-controller, since: 3600}, count: 1}
- {within: [18000, 18010], syncs: {controller: ttl-after-finished-controller, since: 3600}, count: 2}
- {always: [18010, 36000], syncs: {controller: ttl-after-finished-controller, since: 3600}, count: 2}
- {always: [0, 36000], object: Job/j, exists: true}
- {within: [36000, 36010], object: Job/j, exists: false}
