# Objects for the tests of `kubectl apply` and `kubectl get`. Each is applied twice, and a string
# such as "old => new" is YAML for its value in the first and second manifest.
- apiVersion: v1
  kind: ServiceAccount
  imagePullSecrets: [{name: old => new}]
  secrets: [{name: kept}, {name: old => new}]
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingWebhookConfiguration
  webhooks: &webhooks  # without rules, so they are never called
    - name: a.example.com
      admissionReviewVersions: [v1]
      sideEffects: None
      clientConfig: {service: {namespace: default, name: absent}}
      timeoutSeconds: 5 => 6
      matchConditions: [{name: kept, expression: "true"}, {name: old => new, expression: "true"}]
- {apiVersion: admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration, webhooks: *webhooks}
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingAdmissionPolicy
  spec:
    paramKind: {apiVersion: v1, kind: ConfigMap}
    matchConstraints: {resourceRules: [{apiGroups: [a], apiVersions: [v1], operations: [CREATE], resources: [b]}]}
    variables: [{name: kept, expression: "1"}, {name: old => new, expression: "2"}]
    validations: [{expression: "true", message: old => new}]
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingAdmissionPolicyBinding
  spec:
    policyName: absent
    validationActions: [Warn => Audit]
    paramRef: {selector: {matchLabels: {a: b}}, parameterNotFoundAction: Allow}
- apiVersion: discovery.k8s.io/v1
  kind: EndpointSlice
  addressType: IPv4
  ports: [{name: a, port: 80 => 81}, {name: all}]
  endpoints: [{addresses: [10.0.0.1 => 10.0.0.2]}, {addresses: [10.0.0.3, 10.0.0.4, 10.0.0.5]}]
- apiVersion: v1
  kind: Endpoints
  subsets: [{addresses: [{ip: 10.0.0.1 => 10.0.0.2}, {ip: "fd00::1"}], ports: [{port: 80 => 81}]}]
- apiVersion: v1
  kind: Service
  spec:
    clusterIP: None
    externalIPs: [192.0.2.1 => 192.0.2.2]
    selector: {app: a}
    ports: [{name: a, port: 80, targetPort: 1 => 2}, {name: b, port: 53 => 54, protocol: UDP}]
- apiVersion: apps/v1
  kind: Deployment
  spec:
    strategy: {type: RollingUpdate => Recreate}
    <<: &workload
      selector: {matchLabels: {app: a}}
      template: &template
        metadata: {labels: {app: a}}
        spec:
          nodeSelector: {disk: ssd}
          imagePullSecrets: [{name: kept}, {name: old => new}]
          tolerations: [{key: old => new, operator: Exists}]
          volumes: ["{name: v} => {name: v, configMap: {name: c}}"]
          containers:
            - {name: a, image: old => new, ports: [{containerPort: 80 => 81}]}
            - {name: b, image: b, env: [{name: KEPT}, {name: OLD => NEW}], args: [old => new]}
- {apiVersion: apps/v1, kind: ReplicaSet, spec: *workload}
- {apiVersion: apps/v1, kind: StatefulSet, spec: *workload}
- {apiVersion: apps/v1, kind: DaemonSet, spec: *workload}
- {apiVersion: apps/v1, kind: ControllerRevision, revision: 1 => 2, data: {a: b}}
- {apiVersion: v1, kind: ReplicationController, spec: {replicas: 0, template: *template}}
- {apiVersion: v1, kind: PodTemplate, template: *template}
- apiVersion: v1
  kind: Pod
  spec: &pod
    nodeName: absent
    restartPolicy: Never
    readinessGates: [{conditionType: example.com/a}]
    initContainers: [{name: sidecar, image: a, restartPolicy: Always}]
    containers: [{name: a, image: a}]
- apiVersion: batch/v1
  kind: Job
  spec:
    parallelism: 2 => 3
    manualSelector: true
    selector: {matchLabels: {app: job}}
    template: {metadata: {labels: {app: job}}, spec: *pod}
- {apiVersion: batch/v1, kind: CronJob, spec: {schedule: "@daily", jobTemplate: {spec: {template: {spec: *pod}}}}}
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  spec:
    scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: a}
    maxReplicas: 5
    metrics:
      - {type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 50 => 60}}}
      - {type: External, external: {metric: {name: a}, target: {type: AverageValue, averageValue: "3"}}}
      - {type: Pods, pods: {metric: {name: a}, target: {type: AverageValue, averageValue: "3"}}}
- apiVersion: policy/v1
  kind: PodDisruptionBudget
  spec: {maxUnavailable: 0, selector: {matchLabels: {kept: a, changed: old => new}}}
- apiVersion: v1
  kind: Node
  metadata: {labels: {node-role.kubernetes.io/worker: "", kubernetes.io/role: edge}}
  spec: {unschedulable: true, taints: [{key: old => new, effect: NoSchedule}]}
- {apiVersion: v1, kind: ConfigMap, data: {a: old => new}, binaryData: {b: YQ==}}
- {apiVersion: v1, kind: Secret, data: {a: YQ== => Yg==}}
- {apiVersion: v1, kind: LimitRange, spec: {limits: [{type: PersistentVolumeClaim, max: {storage: 8Gi => 9Gi}}]}}
- {apiVersion: coordination.k8s.io/v1, kind: Lease, spec: {holderIdentity: old => new}}
- apiVersion: v1
  kind: Event
  involvedObject: {kind: Pod, namespace: samples, name: a, fieldPath: spec}
  source: {component: kubelet, host: a}
  type: Normal
  reason: Started
  message: Started container
  count: 2 => 3
- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata: {annotations: {volume.beta.kubernetes.io/storage-class: legacy}}
  spec: {volumeName: a, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
- apiVersion: v1
  kind: PersistentVolume
  spec:
    accessModes: [ReadWriteMany, ReadOnlyMany => ReadWriteOnce]
    capacity: {storage: 1Gi}
    claimRef: {namespace: a, name: b}
    hostPath: {path: /data}
- {apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: a, mountOptions: [old => new]}
- apiVersion: storage.k8s.io/v1
  kind: CSIDriver
  spec: {attachRequired: false, volumeLifecycleModes: [Ephemeral], tokenRequests: [{audience: old => new}]}
- apiVersion: storage.k8s.io/v1
  kind: CSINode
  spec: {drivers: [{name: kept, nodeID: a}, {name: old => new, nodeID: a}]}
- apiVersion: networking.k8s.io/v1
  kind: Ingress
  spec: {tls: [{hosts: [a]}], rules: [{host: old => new}, {host: b}, {host: c}, {host: d}]}
- {apiVersion: networking.k8s.io/v1, kind: IngressClass, spec: {controller: example.com/a, parameters: {kind: A, name: b}}}
- apiVersion: networking.k8s.io/v1
  kind: NetworkPolicy
  spec: {podSelector: {matchLabels: {app: a}}, ingress: [{ports: [{port: 80 => 81}]}]}
- {apiVersion: rbac.authorization.k8s.io/v1, kind: Role, rules: [{apiGroups: [""], resources: [pods], verbs: [get => list]}]}
- apiVersion: rbac.authorization.k8s.io/v1
  kind: RoleBinding
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: a}
  subjects: [{kind: User, name: old => new}, {kind: User, name: b}, {kind: ServiceAccount, namespace: a, name: b}]
- {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, value: 7}
- {apiVersion: node.k8s.io/v1, kind: RuntimeClass, handler: a}
- apiVersion: flowcontrol.apiserver.k8s.io/v1
  kind: PriorityLevelConfiguration
  spec: {type: Limited, limited: {nominalConcurrencyShares: 1 => 2, limitResponse: {type: Reject}}}
- {apiVersion: storage.k8s.io/v1, kind: VolumeAttachment, spec: {attacher: a, nodeName: b, source: {persistentVolumeName: c}}}
- {apiVersion: storage.k8s.io/v1, kind: VolumeAttributesClass, driverName: a, parameters: {b: c}}
- {apiVersion: resource.k8s.io/v1, kind: ResourceSlice, spec: {driver: a, nodeName: b, pool: {name: c, generation: 1, resourceSliceCount: 1}}}
- {apiVersion: resource.k8s.io/v1, kind: ResourceClaim, spec: {devices: {requests: [{name: a, exactly: {deviceClassName: b}}]}}}
