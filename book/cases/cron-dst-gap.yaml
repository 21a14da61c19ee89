id: case-cron-dst-gap
title: A run is skipped when daylight saving time begins
controller: cronjob
reference: https://github.com/kubernetes/kubernetes/issues/121594 (open)
lesson: >-
  When daylight saving time begins in Berlin, clocks jump from 02:00 to 03:00. A run that is
  scheduled for 02:30 is skipped on that day, and the controller emits no warning.
start: 2023-03-25T12:00:00Z
kubelet: {exit: {after: 5, code: 0}}
objects:
- apiVersion: batch/v1
  kind: CronJob
  metadata: {name: c}
  spec:
    schedule: "30 2 * * *"
    timeZone: Europe/Berlin
    jobTemplate:
      spec:
        template:
          spec: {restartPolicy: Never, containers: [{name: c, image: 'app:1'}]}
until: 48h
expect:
- {at: 36h, writes: {resource: jobs, verb: create, agent: cronjob-controller}, count: 0}
- {writes: {resource: jobs, verb: create, agent: cronjob-controller}, count: 1}
- {event: {type: Warning}, count: 0}
