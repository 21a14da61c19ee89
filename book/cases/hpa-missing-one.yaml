id: case-hpa-missing-one
title: One pod without metrics limits a scale-down
controller: horizontal-pod-autoscaler
reference: https://kubernetes.io/docs/tasks/run-application/horizontal-pod-autoscale/#algorithm-details
lesson: >-
  Before it scales down on this utilization target, the HPA assumes that running pods without
  metrics use 100% of their CPU request. Three pods at 10% and one pod at an assumed 100% give an
  average utilization of 32%. With a target of 50%, the HPA scales down to three replicas instead of
  one.
objects:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: web}
  spec:
    replicas: 4
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec:
        containers:
        - {name: c, image: 'app:1', resources: {requests: {cpu: 100m}}}
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  metadata: {name: h}
  spec:
    scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
    minReplicas: 1
    maxReplicas: 10
    metrics:
    - type: Resource
      resource: {name: cpu, target: {type: Utilization, averageUtilization: 50}}
load:
- {target: deployment/web, metric: cpu, total: 40m, unmeasured: 1}
until: 400
expect:
- {object: Deployment/web, path: spec.replicas, equals: 3}
- {always: true, object: Deployment/web, path: spec.replicas, atLeast: 3}
