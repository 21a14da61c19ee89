apiVersion: example.com/v1
kind: Fleet
metadata:
  name: web
spec:
  replicas: 3
  image: nginx:1.27
