id: case-hpa-tolerance-above
title: Outside the tolerance, the HPA scales by the full ratio
controller: horizontal-pod-autoscaler
reference: https://kubernetes.io/docs/tasks/run-application/horizontal-pod-autoscale/#algorithm-details
lesson: >-
  Once a metric is outside the 10% tolerance, the HPA scales by the full ratio of the metric to its
  target, without subtracting the tolerance. A utilization of 56% against a target of 50% gives a
  ratio of 1.12, so 10 replicas become 12 after rounding up.
objects:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: web}
  spec:
    replicas: 10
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
    maxReplicas: 100
    metrics:
    - type: Resource
      resource: {name: cpu, target: {type: Utilization, averageUtilization: 50}}
load:
- {target: deployment/web, metric: cpu, total: 560m}
until: 100
expect:
- {object: Deployment/web, path: spec.replicas, equals: 12}
- {always: [32, 100], object: HorizontalPodAutoscaler/h, path: "status.conditions[type=ScalingActive].status", equals: "True"}
