id: case-cron-100-missed
title: A CronJob recovers after missing more than 100 runs
controller: cronjob
reference: https://github.com/kubernetes/kubernetes/issues/42649, https://github.com/kubernetes/kubernetes/pull/93370
lesson: >-
  After an outage, the controller starts the most recent missed run of an evenly spaced schedule and
  skips the others. If it missed more than 100 runs, it emits a TooManyMissedTimes warning, because
  the cause could be clock skew. In Kubernetes 1.20 and earlier, such a CronJob stopped creating
  Jobs altogether.
kubelet: {exit: {after: 5, code: 0}}
objects:
- apiVersion: batch/v1
  kind: CronJob
  metadata: {name: c}
  spec:
    schedule: "* * * * *"
    jobTemplate:
      spec:
        template:
          spec: {restartPolicy: Never, containers: [{name: c, image: 'app:1'}]}
faults:
- {fault: crashManager, at: 600, restartAfter: 6120}
until: 6800
expect:
- {at: 6719, writes: {resource: jobs, verb: create, agent: cronjob-controller}, count: 10}
- {within: [6720, 6722], writes: {resource: jobs, verb: create, agent: cronjob-controller, since: 6719}, count: 1}
- {at: 6775, writes: {resource: jobs, verb: create, agent: cronjob-controller, since: 6719}, count: 1}
- {within: [6779, 6782], writes: {resource: jobs, verb: create, agent: cronjob-controller, since: 6719}, count: 2}
- {event: {reason: TooManyMissedTimes, type: Warning, object: CronJob/c}, atLeast: 1}
