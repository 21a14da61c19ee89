id: case-hpa-missing-down
title: Missing metrics can prevent a scale-down
controller: horizontal-pod-autoscaler
reference: https://kubernetes.io/docs/tasks/run-application/horizontal-pod-autoscale/#algorithm-details
lesson: >-
  Before it scales down on this utilization target, the HorizontalPodAutoscaler (HPA) assumes that
  running pods without metrics use 100% of their CPU request. In this case, two of four pods report
  10% utilization against a target of 50%, which alone would justify scaling down to one replica.
  Counting the other two pods at 100% puts the average above the target, so the HPA does not scale.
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
- {target: deployment/web, metric: cpu, total: 40m, unmeasured: 2}
until: 400
expect:
- {always: true, object: Deployment/web, path: spec.replicas, equals: 4}
