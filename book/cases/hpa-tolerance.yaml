id: case-hpa-tolerance
title: The HPA does not scale up at 10% above the target
controller: horizontal-pod-autoscaler
reference: https://kubernetes.io/docs/tasks/run-application/horizontal-pod-autoscale/#algorithm-details
lesson: >-
  The HPA's 10% tolerance includes the boundary value. A utilization of 55% is exactly 10% above the
  target of 50%, so the Deployment stays at 10 replicas.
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
- {target: deployment/web, metric: cpu, total: 550m}
until: 100
expect:
- {object: Deployment/web, path: spec.replicas, equals: 10}
- {always: [32, 100], object: HorizontalPodAutoscaler/h, path: "status.conditions[type=ScalingActive].status", equals: "True"}
