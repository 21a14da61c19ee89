# A full day in a cluster: autoscaling, nightly Jobs, an upgrade, and a node failure and recovery.
id: busy-day
title: A day in a shop, from midnight to midnight
nodes: 6
node: {allocatable: {cpu: 4, memory: 8Gi}}
kubelet:
  startAfter: 2.0
  readyAfter: 5.0
  overrides:
  - {match: {labels: {app: backup}}, exit: {after: 900, code: 0}}
  - {match: {labels: {app: report}}, exit: {after: 300, code: 0}}
objects:
- apiVersion: v1
  kind: Service
  metadata: {name: web}
  spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: web}
  spec:
    replicas: 2
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec: {containers: [{name: web, image: 'web:1', resources: {requests: {cpu: 500m}}}]}
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  metadata: {name: web}
  spec:
    scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
    minReplicas: 2
    maxReplicas: 20
    metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 60}}}]
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: search}
  spec:
    replicas: 2
    selector: {matchLabels: {app: search}}
    template:
      metadata: {labels: {app: search}}
      spec: {containers: [{name: search, image: 'search:1', resources: {requests: {cpu: 500m}}}]}
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  metadata: {name: search}
  spec:
    scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: search}
    minReplicas: 2
    maxReplicas: 10
    metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 60}}}]
- apiVersion: apps/v1
  kind: StatefulSet
  metadata: {name: db}
  spec:
    replicas: 3
    serviceName: db
    selector: {matchLabels: {app: db}}
    template:
      metadata: {labels: {app: db}}
      spec: {containers: [{name: db, image: 'db:1', resources: {requests: {cpu: 500m}}}]}
- apiVersion: batch/v1
  kind: CronJob
  metadata: {name: backup}
  spec:
    schedule: "0 2 * * *"
    jobTemplate:
      spec:
        template:
          metadata: {labels: {app: backup}}
          spec: {restartPolicy: Never, containers: [{name: backup, image: 'backup:1'}]}
- apiVersion: batch/v1
  kind: CronJob
  metadata: {name: report}
  spec:
    schedule: "30 1-5 * * *"
    jobTemplate:
      spec:
        completions: 4
        parallelism: 2
        template:
          metadata: {labels: {app: report}}
          spec: {restartPolicy: Never, containers: [{name: report, image: 'report:1'}]}
load:
- target: deployment/web
  metric: cpu
  total: {0h: 600m, 3h: 300m, 6h: 400m, 9h: 3, 12h: 4500m, 14h: 3, 17h: 3500m, 20h: 5, 22h: 2, 24h: 600m}
- target: deployment/search
  metric: cpu
  total: {0h: 300m, 6h: 200m, 10h: 1500m, 13h: 2, 15h: 1200m, 20h: 2, 24h: 300m}
actions:
- {at: 36000, do: setImage, kind: StatefulSet, name: db, image: 'db:2'}
- {at: 54000, do: setImage, kind: Deployment, name: web, image: 'web:2'}
faults:
- {fault: nodeDeath, node: 2, at: 18h, returnAfter: 1h}
until: 24h
expect:
- {at: 20h30m, object: Deployment/web, path: status.readyReplicas, atLeast: 15}
- {at: 5h, object: Deployment/web, path: status.readyReplicas, equals: 2}
- {always: [1m, 24h], pods: {owner: db, ready: true}, atLeast: 2}
- {object: StatefulSet/db, verdict: complete}
