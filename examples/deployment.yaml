# A Deployment for trying the what-if options:
#   kcm-lite simulate examples/deployment.yaml --set-image registry.example/shop:2
#   kcm-lite simulate examples/deployment.yaml --set-image registry.example/shop:2 --fail-ready 20%
#   kcm-lite simulate examples/deployment.yaml --scale 20 --start 5s..20s --ready 2s..5s
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  replicas: 10
  progressDeadlineSeconds: 120
  selector:
    matchLabels: {app: shop}
  strategy:
    rollingUpdate: {maxSurge: 25%, maxUnavailable: 25%}
  template:
    metadata:
      labels: {app: shop}
    spec:
      containers:
        - name: shop
          image: registry.example/shop:1
