id: case-hpa-stabilize
title: Scale-up and scale-down stabilization windows apply together
controller: horizontal-pod-autoscaler
reference: https://github.com/kubernetes/kubernetes/issues/96671, https://github.com/kubernetes/kubernetes/pull/97348
lesson: >-
  With a stabilization window in both directions, the HPA keeps the current replica count as long as
  it is between the lowest and highest recent recommendations. In this case, the HPA recommends 2, 3
  and then 1 replica within two minutes, and the Deployment stays at 2. Kubernetes 1.20 and earlier
  scaled it up to 3.
objects:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: web}
  spec:
    replicas: 2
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
    behavior:
      scaleUp: {stabilizationWindowSeconds: 300}
      scaleDown: {stabilizationWindowSeconds: 300}
load:
- {target: deployment/web, metric: cpu, total: {0: 100m, 59: 100m, 61: 150m, 89: 150m, 91: 50m}}
until: 130
expect:
- {always: true, object: Deployment/web, path: spec.replicas, equals: 2}
- {within: [60, 120], object: HorizontalPodAutoscaler/h, path: "status.conditions[type=AbleToScale].reason", equals: ScaleUpStabilized}
- {object: HorizontalPodAutoscaler/h, path: "status.conditions[type=AbleToScale].reason", equals: ScaleDownStabilized}
