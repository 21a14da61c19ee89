id: case-cron-dst
title: A CronJob runs twice when daylight saving time ends
controller: cronjob
reference: https://github.com/kubernetes/kubernetes/issues/121594 (open)
lesson: >-
  When daylight saving time ends in Berlin, 02:00 occurs twice, so a CronJob that is scheduled for
  02:00 runs twice, one hour apart. The two Jobs have different names because a Job's name is
  derived from its scheduled time in UTC.
start: 2023-10-28T12:00:00Z
kubelet: {exit: {after: 5, code: 0}}
objects:
- apiVersion: batch/v1
  kind: CronJob
  metadata: {name: c}
  spec:
    schedule: "0 2 * * *"
    timeZone: Europe/Berlin
    jobTemplate:
      spec:
        template:
          spec: {restartPolicy: Never, containers: [{name: c, image: 'app:1'}]}
until: 24h
expect:
- {writes: {resource: jobs, verb: create, agent: cronjob-controller}, count: 2}
- {object: Job/c-28308960, exists: true}
- {object: Job/c-28309020, exists: true}
