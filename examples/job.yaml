# A Job for trying the what-if options:
#   kcm-lite simulate examples/job.yaml
#   kcm-lite simulate examples/job.yaml --fail 30% --duration 20s..40s
#   kcm-lite simulate examples/job.yaml --exit-code 3
apiVersion: batch/v1
kind: Job
metadata:
  name: report
spec:
  completions: 10
  parallelism: 2
  backoffLimit: 6
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: report
          image: registry.example/report:1
