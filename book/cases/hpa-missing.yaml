id: case-hpa-missing
title: Missing metrics can prevent a scale-up
controller: horizontal-pod-autoscaler
reference: https://kubernetes.io/docs/tasks/run-application/horizontal-pod-autoscale/#algorithm-details
lesson: >-
  Before it scales up, the HorizontalPodAutoscaler (HPA) assumes that running pods without metrics
  are idle. In this case, two of four pods report 90% utilization against a target of 50%. If all
  four did, the HPA would scale to eight. Counting the other two pods at 0% puts the average below
  the target, so the HPA does not scale.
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
- {target: deployment/web, metric: cpu, total: 360m, unmeasured: 2}
until: 400
expect:
- {always: true, object: Deployment/web, path: spec.replicas, equals: 4}
- {object: HorizontalPodAutoscaler/h, path: "status.currentMetrics[0].resource.current.averageUtilization", equals: 90}
