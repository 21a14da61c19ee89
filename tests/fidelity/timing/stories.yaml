# Each step changes the manifest of the step before it; see stories.py.
# Without a command, the image sleeps, and exits with 0 on SIGTERM.
job-readme: {kind: Job, steps: [{spec: {backoffLimit: 4}, container: {sh: "sleep 5; exit 1"}}]}
job-on-failure: {kind: Job, steps: [{spec: {backoffLimit: 4}, pod: {restartPolicy: OnFailure}, container: {sh: "sleep 5; exit 1"}}]}
job-on-failure-instant: {kind: Job, steps: [{spec: {backoffLimit: 3}, pod: {restartPolicy: OnFailure}, container: {sh: "exit 1"}}]}
job-parallel-failures: {kind: Job, steps: [{spec: {backoffLimit: 4, parallelism: 2, completions: 4}, container: {sh: "sleep 3; exit 1"}}]}
job-many-short: {kind: Job, steps: [{spec: {completions: 10, parallelism: 2}, container: {sh: "echo hello"}}]}
job-sequence: {kind: Job, steps: [{spec: {completions: 5}, container: {command: [sleep, "5"]}}]}
job-deadline: {kind: Job, steps: [{spec: {activeDeadlineSeconds: 15}, container: {command: [sleep, "600"]}}]}
job-init: {kind: Job, steps: [{pod: {initContainers: [{name: a, image: "busybox:1", command: [sleep, "8"]}, {name: b, image: "busybox:1", command: [sleep, "8"]}]}, container: {command: [sleep, "5"]}}]}
job-sidecar: {kind: Job, steps: [{pod: {initContainers: [{name: a, image: "busybox:1", restartPolicy: Always, command: [sh, -c, "tail -f /dev/null"]}]}, container: {command: [sleep, "5"]}}]}
rollout-plain: {kind: Deployment, steps: [{spec: {replicas: 3}}, {container: {image: "busybox:2"}}]}
rollout-probe: {kind: Deployment, steps: [{spec: {replicas: 3}, container: {readinessProbe: {exec: {command: [ls]}, initialDelaySeconds: 5}}}, {container: {image: "busybox:2"}}]}
rollout-default-probe: {kind: Deployment, steps: [{spec: {replicas: 3}, container: {command: [httpd, -f], readinessProbe: {tcpSocket: {port: 80}}}}, {container: {image: "busybox:2"}}]}
rollout-startup-probe: {kind: Deployment, steps: [{spec: {replicas: 2}, container: {startupProbe: {exec: {command: [ls]}, failureThreshold: 30}, readinessProbe: {exec: {command: [ls]}}}}, {container: {image: "busybox:2"}}]}
rollout-threshold: {kind: Deployment, steps: [{spec: {replicas: 2}, container: {readinessProbe: {exec: {command: [ls]}, successThreshold: 3}}}, {container: {image: "busybox:2"}}]}
rollout-min-ready: {kind: Deployment, steps: [{spec: {replicas: 4, minReadySeconds: 10}}, {container: {image: "busybox:2"}}]}
rollout-bad-image: {kind: Deployment, steps: [{spec: {replicas: 2, progressDeadlineSeconds: 30}}, {container: {image: "busybox:"}}]}
rollout-crash: {kind: Deployment, steps: [{spec: {replicas: 2, progressDeadlineSeconds: 40}}, {container: {sh: "sleep 8; exit 1"}}]}
recreate-plain: {kind: Deployment, steps: [{spec: {replicas: 2, strategy: {type: Recreate}}}, {container: {image: "busybox:2"}}]}
recreate-sleep: {kind: Deployment, steps: [{spec: {replicas: 2, strategy: {type: Recreate}}, container: {command: [sleep, "3600"]}}, {container: {image: "busybox:2"}}]}
statefulset-plain: {kind: StatefulSet, steps: [{spec: {replicas: 3}}, {container: {image: "busybox:2"}}]}
replicaset-scale: {kind: ReplicaSet, steps: [{spec: {replicas: 1}}, {spec: {replicas: 8}}, {spec: {replicas: 2}}, delete]}
rollout-one-second-app: {kind: Deployment, steps: [{spec: {replicas: 3}, container: {sh: "sleep 1; exec httpd -f", readinessProbe: {tcpSocket: {port: 80}}}}, {container: {image: "busybox:2"}}]}
recreate-trap: {kind: Deployment, steps: [{spec: {replicas: 1, strategy: {type: Recreate}}, container: {sh: "trap 'exit 0' TERM; while true; do sleep 1; done"}}, {container: {image: "busybox:2"}}]}
job-date: {kind: Job, steps: [{container: {sh: "date; echo hello"}}]}
job-stderr: {kind: Job, steps: [{spec: {backoffLimit: 1}, container: {sh: "echo failed >&2; exit 1"}}]}
job-countdown: {kind: Job, steps: [{container: {sh: "for i in 5 4 3 2 1; do echo $i; sleep 2; done"}}]}
# What ignores SIGTERM, and what looks similar.
recreate-script: {kind: Deployment, steps: [{spec: {strategy: {type: Recreate}}, container: {sh: "echo started; sleep 3600; echo done"}}, {container: {image: "busybox:2"}}]}
recreate-loop: {kind: Deployment, steps: [{spec: {strategy: {type: Recreate}}, container: {sh: "while true; do date; sleep 5; done"}}, {container: {image: "busybox:2"}}]}
recreate-shared-processes: {kind: Deployment, steps: [{spec: {strategy: {type: Recreate}}, pod: {shareProcessNamespace: true}, container: {command: [sleep, "3600"]}}, {container: {image: "busybox:2"}}]}
recreate-pre-stop-sleep: {kind: Deployment, steps: [{spec: {strategy: {type: Recreate}}, container: {command: [sleep, "3600"], lifecycle: {preStop: {exec: {command: [sleep, "10"]}}}}}, {container: {image: "busybox:2"}}]}
recreate-pre-stop-kill: {kind: Deployment, steps: [{spec: {strategy: {type: Recreate}}, container: {sh: "sleep 3600; exit 0", lifecycle: {preStop: {exec: {command: [killall, sleep]}}}}}, {container: {image: "busybox:2"}}]}
statefulset-short-grace: {kind: StatefulSet, steps: [{spec: {replicas: 2}, pod: {terminationGracePeriodSeconds: 10}, container: {command: [tail, -f, /dev/null]}}, {container: {image: "busybox:2"}}, delete]}
job-exits-while-terminating: {kind: Job, steps: [{spec: {activeDeadlineSeconds: 8}, container: {command: [sleep, "20"]}}]}
job-deadline-in-init: {kind: Job, steps: [{spec: {activeDeadlineSeconds: 10}, pod: {initContainers: [{name: a, image: "busybox:1", command: [sleep, "600"]}]}, container: {sh: "true"}}]}
job-pod-deadline: {kind: Job, steps: [{spec: {backoffLimit: 0}, pod: {activeDeadlineSeconds: 10}, container: {command: [sleep, "600"]}}]}
job-liveness: {kind: Job, steps: [{spec: {backoffLimit: 0}, container: {command: [sleep, "600"], livenessProbe: {exec: {command: ["false"]}, periodSeconds: 3}}}]}
job-sidecar-trap: {kind: Job, steps: [{pod: {initContainers: [{name: a, image: "busybox:1", restartPolicy: Always, command: [sh, -c, "trap 'exit 0' TERM; sleep 3600 & wait"]}]}, container: {command: [sleep, "5"]}}]}
# Commands that print and return immediately.
job-prints: {kind: Job, steps: [{container: {sh: "hostname && pwd && id && uname -a && env > /dev/null 2>&1 && printf '%s\\n' done && sleep 10"}}]}
job-substitution: {kind: Job, steps: [{spec: {backoffLimit: 1}, container: {sh: 'echo "$(date +%T) failed on $(hostname)" 1>&2; sleep 4; exit 3'}}]}
job-dev-stderr: {kind: Job, steps: [{spec: {backoffLimit: 0}, container: {sh: "set -e; date -u >/dev/stderr; false 2>/dev/null; sleep 60"}}]}
