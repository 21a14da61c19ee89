id: case-cron-suspend-replace
title: The Replace concurrency policy deletes the previous Job
controller: cronjob
reference: https://kubernetes.io/docs/concepts/workloads/controllers/cron-jobs/#concurrency-policy
lesson: >-
  If concurrencyPolicy is Replace and a Job is still running when the next one is due, the
  controller deletes the running Job and its pods. A Job that takes longer than the schedule's
  interval therefore never completes.
objects:
- apiVersion: batch/v1
  kind: CronJob
  metadata: {name: c}
  spec:
    schedule: "* * * * *"
    concurrencyPolicy: Replace
    jobTemplate:
      spec:
        template:
          spec: {restartPolicy: Never, containers: [{name: c, image: 'app:1'}]}
until: 200
expect:
- {writes: {resource: jobs, verb: create, agent: cronjob-controller}, count: 3}
- {writes: {resource: jobs, verb: delete, agent: cronjob-controller}, count: 2}
- {object: CronJob/c, path: status.lastSuccessfulTime, exists: false}
