id: case-cron-suspend
title: A resumed CronJob starts its most recent missed run
controller: cronjob
reference: https://kubernetes.io/docs/concepts/workloads/controllers/cron-jobs/#schedule-suspension
lesson: >-
  When you resume a suspended CronJob, the controller immediately creates a Job for the most recent
  missed run. It skips all earlier ones. With a starting deadline or an unevenly spaced schedule, it
  can skip that run too.
kubelet: {exit: {after: 5, code: 0}}
objects:
- apiVersion: batch/v1
  kind: CronJob
  metadata: {name: c}
  spec:
    schedule: "*/10 * * * *"
    jobTemplate:
      spec:
        template:
          spec: {restartPolicy: Never, containers: [{name: c, image: 'app:1'}]}
actions:
- {at: 700, do: patch, kind: CronJob, name: c, patch: {spec: {suspend: true}}}
- {at: 2700, do: patch, kind: CronJob, name: c, patch: {spec: {suspend: false}}}
until: 3100
expect:
- {at: 2699, writes: {resource: jobs, verb: create, agent: cronjob-controller}, count: 1}
- {within: [2700, 2702], writes: {resource: jobs, verb: create, agent: cronjob-controller}, count: 2}
- {at: 2990, writes: {resource: jobs, verb: create, agent: cronjob-controller}, count: 2}
- {within: [2999, 3002], writes: {resource: jobs, verb: create, agent: cronjob-controller}, count: 3}
