id: case-cron-suspend-deadline
title: A resumed CronJob skips a run whose starting deadline has passed
controller: cronjob
reference: https://kubernetes.io/docs/concepts/workloads/controllers/cron-jobs/#schedule-suspension
lesson: >-
  startingDeadlineSeconds limits how late a run can start. If you resume a CronJob after the
  deadline for its last missed run, the controller waits for the next scheduled time.
kubelet: {exit: {after: 5, code: 0}}
objects:
- apiVersion: batch/v1
  kind: CronJob
  metadata: {name: c}
  spec:
    schedule: "*/10 * * * *"
    startingDeadlineSeconds: 60
    jobTemplate:
      spec:
        template:
          spec: {restartPolicy: Never, containers: [{name: c, image: 'app:1'}]}
actions:
- {at: 700, do: patch, kind: CronJob, name: c, patch: {spec: {suspend: true}}}
- {at: 2700, do: patch, kind: CronJob, name: c, patch: {spec: {suspend: false}}}
until: 3100
expect:
- {at: 2990, writes: {resource: jobs, verb: create, agent: cronjob-controller}, count: 1}
- {within: [2999, 3002], writes: {resource: jobs, verb: create, agent: cronjob-controller}, count: 2}
