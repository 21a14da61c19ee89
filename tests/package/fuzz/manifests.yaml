# Valid manifests for the mutation test. Each List is applied together, with one field changed.
apiVersion: v1
kind: List
items:
- apiVersion: apps/v1
  kind: Deployment
  metadata:
    name: web
    labels: {app: web}
    annotations: {deployment.kubernetes.io/revision: "1"}
  spec:
    replicas: 2
    minReadySeconds: 1
    progressDeadlineSeconds: 60
    revisionHistoryLimit: 2
    strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 25%, maxUnavailable: 1}}
    selector: {matchExpressions: [{key: app, operator: In, values: [web]}]}
    template:
      metadata:
        labels: {app: web}
        annotations: {controller.kubernetes.io/pod-deletion-cost: "1"}
      spec:
        terminationGracePeriodSeconds: 5
        imagePullSecrets: [{name: registry}]
        nodeSelector: {kubernetes.io/os: linux}
        securityContext: {runAsUser: 1000, supplementalGroups: [5]}
        tolerations: [{key: a, operator: Exists, effect: NoExecute, tolerationSeconds: 5}]
        topologySpreadConstraints:
        - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule,
           labelSelector: {matchLabels: {app: web}}, matchLabelKeys: [pod-template-hash]}
        affinity:
          nodeAffinity:
            requiredDuringSchedulingIgnoredDuringExecution:
              nodeSelectorTerms:
              - matchExpressions: [{key: cores, operator: Gt, values: ["1"]}]
              - matchFields: [{key: metadata.name, operator: NotIn, values: [other]}]
            preferredDuringSchedulingIgnoredDuringExecution:
            - {weight: 1, preference: {matchExpressions: [{key: a, operator: Exists}]}}
          podAntiAffinity:
            requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              namespaces: [default]
              labelSelector: {matchExpressions: [{key: app, operator: In, values: [web]}]}
            preferredDuringSchedulingIgnoredDuringExecution:
            - {weight: 1, podAffinityTerm: {topologyKey: zone, labelSelector: {}}}
        initContainers: [{name: init, image: "init:1", command: [sh, -c, "true"]}]
        containers:
        - name: web
          image: web:1
          ports: [{name: http, containerPort: 80, hostPort: 8080}]
          resources: {requests: {cpu: 100m, memory: 64Mi}, limits: {memory: 64Mi}}
          envFrom: [{configMapRef: {name: web}}]
          env:
          - {name: A, value: a}
          - {name: B, valueFrom: {secretKeyRef: {name: web, key: b}}}
          - {name: C, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          - {name: D, valueFrom: {resourceFieldRef: {resource: limits.memory, divisor: 1Mi}}}
          volumeMounts: [{name: config, mountPath: /etc/web}]
          readinessProbe: {httpGet: {port: http, httpHeaders: [{name: A, value: b}]}, periodSeconds: 2}
          startupProbe: {tcpSocket: {port: 80}, initialDelaySeconds: 1, failureThreshold: 3}
          lifecycle: {preStop: {sleep: {seconds: 1}}}
          securityContext: {capabilities: {drop: [ALL]}}
        volumes:
        - {name: config, configMap: {name: web, items: [{key: a, path: a, mode: 256}]}}
        - {name: scratch, emptyDir: {sizeLimit: 1Gi}}
        - name: projected
          projected:
            sources:
            - serviceAccountToken: {path: token, expirationSeconds: 3600}
            - downwardAPI: {items: [{path: name, fieldRef: {fieldPath: metadata.name}}]}
  status:
    conditions: [{type: Progressing, status: "True", lastUpdateTime: "2026-01-01T00:00:00Z"}]
- apiVersion: v1
  kind: Service
  metadata: {name: web}
  spec: {type: LoadBalancer, selector: {app: web}, ports: [{name: http, port: 80, targetPort: http}]}
  status: {loadBalancer: {ingress: [{ip: 192.0.2.1}]}}
- apiVersion: networking.k8s.io/v1
  kind: Ingress
  metadata: {name: web}
  spec:
    tls: [{hosts: [example.com], secretName: web}]
    rules:
    - host: example.com
      http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}
  status: {loadBalancer: {ingress: [{hostname: example.com}]}}
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  metadata: {name: web}
  spec:
    scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
    minReplicas: 2
    maxReplicas: 3
    metrics:
    - {type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 50}}}
    - {type: Resource, resource: {name: memory, target: {type: AverageValue, averageValue: 32Mi}}}
    - {type: External, external: {metric: {name: queue}, target: {type: Value, value: "5"}}}
    behavior: {scaleUp: {policies: [{type: Percent, value: 50, periodSeconds: 15}]}}
  status:
    currentMetrics: [{type: Resource, resource: {name: cpu, current: {averageUtilization: 5}}}]
- apiVersion: policy/v1
  kind: PodDisruptionBudget
  metadata: {name: web}
  spec: {minAvailable: 50%, selector: {matchLabels: {app: web}}}
  status: {disruptedPods: {web-1: "2026-01-01T00:00:00Z"}}
---
apiVersion: v1
kind: List
items:
- apiVersion: v1
  kind: Node
  metadata: {name: extra, labels: {kubernetes.io/hostname: extra, topology.kubernetes.io/zone: a}}
  spec: {taints: [{key: a, value: b, effect: PreferNoSchedule}]}
  status:
    addresses: [{type: InternalIP, address: 192.0.2.2}]
    allocatable: {cpu: "4", memory: 8Gi, pods: "110"}
    conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-01-01T00:00:00Z"}]
- apiVersion: v1
  kind: LimitRange
  metadata: {name: limits}
  spec: {limits: [{type: Container, default: {cpu: 200m}, max: {cpu: "2"}, maxLimitRequestRatio: {cpu: "4"}}]}
- apiVersion: v1
  kind: ResourceQuota
  metadata: {name: quota}
  spec:
    hard: {pods: "20", requests.cpu: "4"}
    scopeSelector: {matchExpressions: [{scopeName: NotBestEffort, operator: Exists}]}
- apiVersion: v1
  kind: Pod
  metadata: {name: single, labels: {app: single}, finalizers: [example.com/hold]}
  spec:
    activeDeadlineSeconds: 100
    terminationGracePeriodSeconds: 5
    readinessGates: [{conditionType: example.com/ready}]
    containers: [{name: app, image: "app:1", resources: {requests: {cpu: 100m}}}]
  status:
    phase: Running
    conditions: [{type: Ready, status: "True", lastTransitionTime: "2026-01-01T00:00:00Z"}]
    containerStatuses: [{name: app, restartCount: 1, state: {waiting: {reason: CrashLoopBackOff}}}]
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata: {name: single}
  spec:
    replicas: 2
    minReadySeconds: 2
    selector: {matchLabels: {app: single}}
    template: {metadata: {labels: {app: single}}, spec: {containers: [{name: app, image: "app:1"}]}}
- apiVersion: apps/v1
  kind: DaemonSet
  metadata: {name: agent, annotations: {deprecated.daemonset.template.generation: "1"}}
  spec:
    updateStrategy: {rollingUpdate: {maxUnavailable: 1}}
    selector: {matchLabels: {app: agent}}
    template: {metadata: {labels: {app: agent}}, spec: {containers: [{name: app, image: "app:1"}]}}
---
apiVersion: v1
kind: List
items:
# The claim comes first, because otherwise the StatefulSet controller might create it before the test.
- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata: {name: data-db-1}
  spec:
    accessModes: [ReadWriteOnce]
    resources: {requests: {storage: 1Gi}}
    dataSource: {kind: PersistentVolumeClaim, name: other}
- apiVersion: apps/v1
  kind: StatefulSet
  metadata: {name: db}
  spec:
    replicas: 2
    serviceName: db
    podManagementPolicy: Parallel
    ordinals: {start: 1}
    updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 1}}
    selector: {matchLabels: {app: db}}
    template: {metadata: {labels: {app: db}}, spec: {containers: [{name: db, image: "db:1"}]}}
    volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
- apiVersion: apps/v1
  kind: ControllerRevision
  metadata: {name: db-old, labels: {app: db}}
  revision: 1
  data: {spec: {template: {$patch: replace, spec: {containers: [{name: db, image: "db:0"}]}}}}
- apiVersion: v1
  kind: PersistentVolume
  metadata: {name: data}
  spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, hostPath: {path: /data}}
- {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: fast}, provisioner: example.com/disk}
---
apiVersion: v1
kind: List
items:
- apiVersion: batch/v1
  kind: Job
  metadata: {name: report}
  spec:
    completionMode: Indexed
    completions: 3
    parallelism: 2
    backoffLimit: 2
    activeDeadlineSeconds: 100
    ttlSecondsAfterFinished: 5
    successPolicy: {rules: [{succeededIndexes: 0-1}]}
    podFailurePolicy: {rules: [{action: FailJob, onExitCodes: {operator: In, values: [3]}}]}
    template: {spec: {restartPolicy: Never, containers: [{name: app, image: "app:1"}]}}
  status: {startTime: "2026-01-01T00:00:00Z"}
- apiVersion: batch/v1
  kind: CronJob
  metadata: {name: often}
  spec:
    schedule: "@every 15s"
    timeZone: Europe/Berlin
    startingDeadlineSeconds: 30
    jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: app, image: "app:1"}]}}}}
  status: {lastScheduleTime: "2026-01-01T00:00:00Z"}
---
apiVersion: v1
kind: List
items:
- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: {name: widgets.example.com}
  spec:
    group: example.com
    scope: Namespaced
    names: {kind: Widget, plural: widgets, shortNames: [wi], categories: [all]}
    versions:
    - name: v1
      served: true
      storage: true
      selectableFields: [{jsonPath: .spec.mode}]
      additionalPrinterColumns:
      - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
      - {name: Since, type: date, jsonPath: .spec.since, priority: 1}
      subresources:
        status: {}
        scale: {specReplicasPath: .spec.size, statusReplicasPath: .status.size}
      schema:
        openAPIV3Schema:
          type: object
          required: [metadata, spec]
          properties:
            spec:
              type: object
              properties:
                size: {type: integer, minimum: 1, maximum: 9, multipleOf: 1, default: 3}
                mode: {type: string, pattern: '^(?i)(abort|warn)?$', enum: [abort, warn]}
                since: {type: string}
                limits: {type: object, additionalProperties: {type: string, maxLength: 9}}
                ports:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  items: {type: object, required: [name], properties: {name: {type: string}}}
            status: {type: object, x-kubernetes-preserve-unknown-fields: true}
  status: {storedVersions: [v1], conditions: [{type: Established, status: "True"}]}
- apiVersion: example.com/v1
  kind: Widget
  metadata: {name: first}
  spec: {size: 2, mode: warn, since: "2026-01-01T00:00:00Z", limits: {a: b}, ports: [{name: a}]}
  status: {size: 2, conditions: [{type: Ready, status: "True"}]}
- apiVersion: autoscaling/v1
  kind: HorizontalPodAutoscaler
  metadata: {name: first}
  spec:
    scaleTargetRef: {apiVersion: example.com/v1, kind: Widget, name: first}
    maxReplicas: 3
    targetCPUUtilizationPercentage: 50
---
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: Namespace, metadata: {name: team}}
- {apiVersion: v1, kind: Secret, metadata: {name: web}, data: {a: YQ==}, stringData: {b: b}}
- {apiVersion: v1, kind: ServiceAccount, metadata: {name: web}, imagePullSecrets: [{name: web}]}
- apiVersion: v1
  kind: ConfigMap
  metadata:
    name: web
    ownerReferences: [{apiVersion: v1, kind: Secret, name: web, uid: "1"}]
    managedFields:
    - {manager: m, operation: Update, apiVersion: v1, time: "2026-01-01T00:00:00Z",
       fieldsType: FieldsV1, fieldsV1: {"f:data": {"f:a": {}}}}
  data: {a: a}
  binaryData: {b: YQ==}
- apiVersion: rbac.authorization.k8s.io/v1
  kind: RoleBinding
  metadata: {name: web}
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: web}
  subjects: [{kind: ServiceAccount, name: web}]
- apiVersion: admissionregistration.k8s.io/v1
  kind: MutatingWebhookConfiguration
  metadata: {name: web}
  webhooks:
  - name: web.example.com
    sideEffects: None
    admissionReviewVersions: [v1]
    clientConfig: {service: {name: web, namespace: default}}
    rules: [{apiGroups: [example.org], apiVersions: [v1], operations: [CREATE], resources: [none]}]
---
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: Service, metadata: {name: outside}, spec: {ports: [{port: 80}]}}
- apiVersion: v1
  kind: Endpoints
  metadata: {name: outside}
  subsets: [{addresses: [{ip: 192.0.2.3}], ports: [{port: 80}]}]
- apiVersion: discovery.k8s.io/v1
  kind: EndpointSlice
  metadata: {name: outside, labels: {kubernetes.io/service-name: outside}}
  addressType: IPv4
  endpoints: [{addresses: [192.0.2.3], hints: {forZones: [{name: a}]}}]
  ports: [{port: 80}]
- apiVersion: networking.k8s.io/v1
  kind: NetworkPolicy
  metadata: {name: web}
  spec:
    podSelector: {matchExpressions: [{key: app, operator: In, values: [web]}]}
    ingress: [{ports: [{port: 80}], from: [{ipBlock: {cidr: 192.0.2.0/24, except: [192.0.2.0/28]}}]}]
- apiVersion: v1
  kind: ReplicationController
  metadata: {name: old}
  spec:
    replicas: 1
    template: {metadata: {labels: {app: old}}, spec: {containers: [{name: app, image: "app:1"}]}}
- apiVersion: coordination.k8s.io/v1
  kind: Lease
  metadata: {name: web}
  spec: {leaseDurationSeconds: 15, renewTime: "2026-01-01T00:00:00.000000Z"}
- apiVersion: v1
  kind: Event
  metadata: {name: web}
  involvedObject: {kind: Service, name: outside, namespace: default}
  lastTimestamp: "2026-01-01T00:00:00Z"
