id: case-cron-100-missed-deadline
title: startingDeadlineSeconds limits how many missed runs are counted
controller: cronjob
reference: https://github.com/kubernetes/kubernetes/issues/42649, https://github.com/kubernetes/website/pull/44525
lesson: >-
  If startingDeadlineSeconds is set, the controller only counts the runs that it missed within that
  period. In this case the outage lasts nearly two hours, but only the last 200 seconds count, so
  there is no TooManyMissedTimes warning.
kubelet: {exit: {after: 5, code: 0}}
objects:
- apiVersion: batch/v1
  kind: CronJob
  metadata: {name: c}
  spec:
    schedule: "* * * * *"
    startingDeadlineSeconds: 200
    jobTemplate:
      spec:
        template:
          spec: {restartPolicy: Never, containers: [{name: c, image: 'app:1'}]}
faults:
- {fault: crashManager, at: 600, restartAfter: 6120}
until: 6775
expect:
- {writes: {resource: jobs, verb: create, agent: cronjob-controller, since: 6719}, count: 1}
- {event: {reason: TooManyMissedTimes}, count: 0}
