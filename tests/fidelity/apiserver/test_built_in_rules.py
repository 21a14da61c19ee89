"""One mistake at a time in a valid manifest gets the same verdict as from a real server."""

import copy

import pytest
import yaml

from tests.support.manifests import CONTAINER, manifest, workload
from tests.support.serve import MERGE, collection_of

pytestmark = pytest.mark.slow

# Each entry is a valid manifest, and the mistakes to make in it: a path and its new value.
CASES = yaml.safe_load("""
- valid:
    apiVersion: v1
    kind: Pod
    spec:
      containers: &containers [{name: a, image: "a:1", resources: {requests: {cpu: 1}}}]
      securityContext: {sysctls: [{name: net.a, value: "1"}]}
      hostPID: true
      volumes: [{name: a}]
  mistakes:
  - spec.hostNetwork: true
  - spec.hostUsers: false
  - metadata.annotations: {container.apparmor.security.beta.kubernetes.io/b: default}
  - metadata.annotations: {seccomp.security.alpha.kubernetes.io/pod: RuntimeDefault}
  - spec.containers.0.resources.limits: {hugepages-2Mi: 3Mi}
  - spec.os: {name: windows}
  - spec.resources: {requests: {cpu: 500m}}
  - spec.resources: {limits: {ephemeral-storage: 1Gi}}
  - spec.resourceClaims: [{name: a}]
  - spec.topologySpreadConstraints:
    - {maxSkew: 1, topologyKey: a, whenUnsatisfiable: DoNotSchedule, matchLabelKeys: [a]}
  - spec.containers.0.resources.claims: [{name: gpu}]
  - spec.containers.0.resizePolicy: [{resourceName: gpu, restartPolicy: Always}]
  - spec.containers.0.securityContext: {procMount: Unmasked}
  - spec.containers.0.securityContext: {windowsOptions: {hostProcess: true}}
  - spec.containers.0.env:
    - {name: A, valueFrom: {resourceFieldRef: {resource: limits.cpu, divisor: 1Mi}}}
  - spec.volumes.0.emptyDir: {sizeLimit: -1}
  - spec.volumes.0.csi: {driver: a_b}
  - spec.volumes.0.iscsi: {targetPortal: a, iqn: a, lun: 256}
  - spec.volumes.0.downwardAPI: {items: [{path: /a, fieldRef: {fieldPath: spec.nodeName}}]}
  - spec.volumes.0.downwardAPI: {items: [{path: a, resourceFieldRef: {resource: limits.cpu}}]}
  - spec.volumes.0.projected: {sources: [{serviceAccountToken: {path: a, expirationSeconds: 60}}]}
  - spec.volumes.0.projected: {sources: [{secret: {name: a}, configMap: {name: a}}]}
  - spec.volumes.0.projected:
      sources: [&source {secret: {name: a, items: [{key: a, path: a}]}}, *source]
  - spec.volumes.0.ephemeral: {volumeClaimTemplate: {metadata: {name: a}, spec: {}}}
- valid: {apiVersion: v1, kind: PodTemplate, template: {spec: {containers: *containers}}}
  mistakes: [template.spec.restartPolicy: a, template.spec.overhead: {a: 1}]
- valid: {apiVersion: v1, kind: Service, spec: {ports: [{port: 80}], sessionAffinity: ClientIP}}
  mistakes:
  - spec.ports.0.appProtocol: a b
  - metadata.annotations: {service.beta.kubernetes.io/load-balancer-source-ranges: a}
  - spec.ipFamilies: [ipv4]
  - spec.ipFamilies: [IPv6]
  - spec.ipFamilyPolicy: RequireDualStack
  - spec.healthCheckNodePort: 30000
  - spec.allocateLoadBalancerNodePorts: false
  - spec.sessionAffinityConfig: {clientIP: {timeoutSeconds: 100000}}
- valid: {apiVersion: v1, kind: Service, spec: {type: ExternalName, externalName: a.b}}
  mistakes: [spec.ipFamilyPolicy: SingleStack]
- valid: {apiVersion: v1, kind: Service, spec: {clusterIP: None}}
- valid: {apiVersion: v1, kind: Service, spec: {externalIPs: [192.0.2.1], ports: [{port: 80}]}}
- valid:
    apiVersion: v1
    kind: Endpoints
    subsets: [{addresses: [{ip: 10.0.0.1}], ports: [{port: 80}]}]
  mistakes: [subsets.0.addresses.0.hostname: a.b]
- valid:
    apiVersion: discovery.k8s.io/v1
    kind: EndpointSlice
    addressType: IPv4
    endpoints: [{addresses: [10.0.0.1]}]
    ports: [{port: 80}]
  mistakes: [endpoints.0.nodeName: A]
- valid:
    apiVersion: networking.k8s.io/v1
    kind: Ingress
    spec:
      tls: [{hosts: ["*.a.b"]}]
      rules:
      - http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: a, port: {name: a}}}}]}
  mistakes:
  - spec.ingressClassName: ""
  - spec.tls.0.hosts: [""]
  - spec.tls.0.secretName: a_b
  - spec.rules.0.http.paths.0.path: //a
- valid:
    apiVersion: networking.k8s.io/v1
    kind: IngressClass
    spec: {controller: a.io/a, parameters: {apiGroup: a.io, kind: A, name: a}}
  mistakes: [spec.parameters.namespace: a, spec.parameters.scope: Namespace]
- valid:
    apiVersion: networking.k8s.io/v1
    kind: NetworkPolicy
    spec: {podSelector: {}, egress: [{to: [{ipBlock: {cidr: 10.0.0.0/8}}]}]}
  mistakes:
  - spec.podSelector: &selector {matchExpressions: [{key: a, operator: In}]}
  - spec.egress.0.to.0.podSelector: {}
  - spec.egress.0.to.0.ipBlock.except: [192.168.0.0/16]
- valid: {apiVersion: networking.k8s.io/v1, kind: ServiceCIDR, spec: {cidrs: [10.0.0.0/24]}}
  mistakes: [spec.cidrs: [10.0.0.1/24]]
- valid:
    apiVersion: v1
    kind: ResourceQuota
    spec: {scopeSelector: {matchExpressions: [{scopeName: BestEffort, operator: Exists}]}}
  mistakes: [spec.scopeSelector.matchExpressions.0.operator: In, spec.hard: {cpu: 1}]
- valid: {apiVersion: v1, kind: LimitRange, spec: {limits: [{type: Pod, max: {cpu: 2}}]}}
  mistakes:
  - spec.limits.0: {type: Pod, min: {cpu: 1}, max: {cpu: 2}, maxLimitRequestRatio: {cpu: 3}}
- valid:
    apiVersion: v1
    kind: PersistentVolumeClaim
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: 1Gi}}
      storageClassName: ""
      dataSourceRef: {apiGroup: a.io, kind: A, name: a}
  mistakes: [spec.dataSourceRef.apiGroup: "", spec.dataSourceRef.name: ""]
- valid:
    apiVersion: v1
    kind: PersistentVolume
    spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1024Mi}, nfs: {server: a, path: /a}}
  mistakes: [spec.nfs.path: a, spec.storageClassName: A, spec.volumeAttributesClassName: a]
- valid: {apiVersion: storage.k8s.io/v1, kind: CSIDriver, spec: {}}
  mistakes: [spec.fsGroupPolicy: a, spec.tokenRequests: [{audience: a, expirationSeconds: 1}]]
- valid: {apiVersion: node.k8s.io/v1, kind: RuntimeClass, handler: a}
  mistakes: [overhead: {podFixed: {cpu: -1}}, scheduling: {nodeSelector: {a: a b}}]
- valid:
    apiVersion: rbac.authorization.k8s.io/v1
    kind: RoleBinding
    roleRef: {apiGroup: "", kind: Role, name: a}
    subjects: [{kind: ServiceAccount, name: a}]
  mistakes: [roleRef.apiGroup: rbac.authorization.k8s.io/v1, subjects.0.name: "system:a"]
- valid:
    apiVersion: admissionregistration.k8s.io/v1
    kind: MutatingWebhookConfiguration
    webhooks:
    - name: a.example.com
      sideEffects: None
      admissionReviewVersions: [v1]
      clientConfig: {service: {namespace: a, name: a}}
      rules: &rules [{apiGroups: [a.io], apiVersions: [v1], operations: [CREATE], resources: [as]}]
  mistakes:
  - webhooks.0.rules.0.operations: [create]
  - webhooks.0.rules.0.operations: ["*", CREATE]
  - webhooks.0.rules.0.resources: ["*", pods]
  - webhooks.0.rules.0.apiVersions: []
  - webhooks.0.admissionReviewVersions: [v2]
  - webhooks.0.namespaceSelector: *selector
  - webhooks.0.reinvocationPolicy: Always
- valid:
    apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingAdmissionPolicy
    spec: {matchConstraints: {resourceRules: *rules}, validations: [{expression: "true"}]}
  mistakes: [spec.matchConstraints: {}, spec.failurePolicy: Deny]
- valid:
    apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingAdmissionPolicyBinding
    spec: {policyName: a, validationActions: [Deny]}
  mistakes: [spec.validationActions: [Deny, Warn], spec.paramRef: {name: a}]
- valid:
    apiVersion: apiregistration.k8s.io/v1
    kind: APIService
    metadata: {name: v1.a.io}
    spec:
      group: a.io
      version: v1
      groupPriorityMinimum: 1
      versionPriority: 1
      insecureSkipTLSVerify: true
      service: {namespace: a, name: a}
  mistakes: [spec.version: v2, spec.caBundle: YQ==, spec.versionPriority: 1001]
- valid:
    apiVersion: flowcontrol.apiserver.k8s.io/v1
    kind: FlowSchema
    spec: {priorityLevelConfiguration: {name: a}}
  mistakes: [spec.matchingPrecedence: 1, spec.distinguisherMethod: {type: a}]
- valid:
    apiVersion: flowcontrol.apiserver.k8s.io/v1
    kind: PriorityLevelConfiguration
    spec: {type: Limited, limited: {limitResponse: {type: Queue, queuing: {}}}}
  mistakes: [spec.limited.limitResponse.type: Reject, spec.limited.lendablePercent: 101]
- valid:
    apiVersion: resource.k8s.io/v1
    kind: ResourceClaim
    spec: {devices: {requests: [{name: a, exactly: {deviceClassName: a}}]}}
  mistakes:
  - spec.devices.requests.0.exactly: null
  - spec.devices.constraints: [{requests: [b], matchAttribute: a.io/a}]
- valid:
    apiVersion: events.k8s.io/v1
    kind: Event
    eventTime: "2026-01-01T00:00:00.000000Z"
    reportingController: a
    reportingInstance: a
    action: a
    reason: a
    type: Normal
    regarding: {namespace: default}
  mistakes: [type: Error, deprecatedCount: 1, series: {count: 1}]
""")


def changed(body, mistake):
    ((path, value),) = mistake.items()
    *steps, last = (int(step) if step.isdigit() else step for step in path.split("."))
    part = body = copy.deepcopy(body)
    for step in steps:
        part = part[step]
    part[last] = value
    return body


def verdict(response):
    causes = (response.json().get("details") or {}).get("causes", ())
    return response.status, {(cause["field"], cause["reason"]) for cause in causes}


def content(response):
    """Return the object without its metadata, status and allocated address."""
    body = response.json()
    for field in ("clusterIP", "clusterIPs"):
        body.get("spec", {}).pop(field, None)
    return response.status, {k: v for k, v in body.items() if k not in ("metadata", "status")}


@pytest.mark.parametrize("case", CASES, ids=[case["valid"]["kind"] for case in CASES])
def test_defaults_and_mistakes(both, namespace, case):
    body = {"metadata": {"name": "a"}} | case["valid"]
    path = f"{collection_of(body, namespace)}?dryRun=All"
    assert both.compare("POST", path, body, view=content).status == 201
    for mistake in case.get("mistakes", ()):
        response = both.compare("POST", path, changed(body, mistake), view=verdict)
        assert response.status == 422, mistake


@pytest.mark.parametrize("kind", ["Pod", "Deployment", "StatefulSet"])
def test_writing_an_object_back_changes_nothing(api, namespace, kind):
    limit = {"resourceFieldRef": {"resource": "limits.cpu"}}
    container = CONTAINER | {
        "args": [],
        "env": [{"name": "A", "value": ""}, {"name": "B", "valueFrom": limit}],
        "volumeMounts": [{"name": "a", "mountPath": "/a", "readOnly": False}],
    }
    volume = {"name": "a", "emptyDir": {"sizeLimit": "1024Mi"}}
    spec = {"containers": [container], "volumes": [volume], "hostPID": False}
    body = manifest("v1", kind, spec=spec) if kind == "Pod" else workload(kind)
    if kind != "Pod":
        body["spec"]["template"]["spec"] |= spec
    path = api.create(body, namespace)
    stored = api.request("GET", path).json()
    del stored["metadata"]["resourceVersion"]
    response = api.request("PUT", path, stored)
    assert (response.status, response.json()["metadata"].get("generation")) == (200, 1)
    assert '"1Gi"' in response.text


def test_a_pod_with_zero_values_can_be_orphaned(api, namespace):
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "a", "uid": "1"}
    metadata = {"name": "a", "ownerReferences": [owner]}
    spec = {"containers": [CONTAINER], "hostPID": False}
    path = api.create(manifest("v1", "Pod", metadata=metadata, spec=spec), namespace)
    assert api.request("PATCH", path, {"metadata": {"ownerReferences": None}}, MERGE).status == 200


def test_a_health_check_port_lasts_as_long_as_it_is_needed(api, namespace):
    spec = {"type": "LoadBalancer", "externalTrafficPolicy": "Local", "ports": [{"port": 80}]}
    path = api.create(manifest("v1", "Service", spec=spec), namespace)

    def patch(**spec):
        return api.request("PATCH", path, {"spec": spec}, MERGE)

    port = patch().json()["spec"]["healthCheckNodePort"]
    assert patch(healthCheckNodePort=None).json()["spec"]["healthCheckNodePort"] == port
    assert patch(healthCheckNodePort=port ^ 1).status == 422
    assert "healthCheckNodePort" not in patch(type="ClusterIP").json()["spec"]


def test_pod_level_resources_decide_the_qos_class(both, namespace):
    spec = {"containers": [CONTAINER], "resources": {"limits": {"cpu": 1, "memory": "1Gi"}}}
    path = f"/api/v1/namespaces/{namespace}/pods?dryRun=All"
    response = both.compare("POST", path, manifest("v1", "Pod", spec=spec), view=content)
    assert response.json()["status"]["qosClass"] == "Guaranteed"


def test_only_the_series_of_an_event_can_change(api, namespace):
    path = api.create({"metadata": {"name": "a"}} | CASES[-1]["valid"], namespace)
    series = {"count": 2, "lastObservedTime": "2026-01-01T00:00:01.000000Z"}
    assert api.request("PATCH", path, {"series": series}, MERGE).status == 200
    assert api.request("PATCH", path, {"note": "a"}, MERGE).status == 422


def test_the_node_affinity_of_a_gated_pod_can_only_be_narrowed(api, namespace):
    spec = {"containers": [CONTAINER], "schedulingGates": [{"name": "a"}]}
    path = api.create(manifest("v1", "Pod", spec=spec), namespace)
    for keys, code in [("a", 200), ("ab", 200), ("b", 422)]:
        term = {"matchExpressions": [{"key": key, "operator": "Exists"} for key in keys]}
        nodes = {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}
        patch = {"spec": {"affinity": {"nodeAffinity": nodes}}}
        assert api.request("PATCH", path, patch, MERGE).status == code


def test_a_headless_service_can_drop_an_ip_family(api, namespace):
    path = api.create(manifest("v1", "Service", spec={"clusterIP": "None"}), namespace)
    response = api.request("PATCH", path, {"spec": {"ipFamilyPolicy": "SingleStack"}}, MERGE)
    assert response.json()["spec"]["ipFamilies"] == ["IPv4"]


@pytest.mark.parametrize(
    ("kind", "mistake"),
    [
        (
            "Pod",
            {"metadata.annotations": {"seccomp.security.alpha.kubernetes.io/pod": "unconfined"}},
        ),
        ("Service", {"spec.clusterIP": "None"}),
        ("Service", {"spec.externalName": "a"}),
        ("Ingress", {"metadata.annotations": {"kubernetes.io/ingress.class": "a"}}),
        ("PersistentVolumeClaim", {"spec.resources.requests.storage": "100m"}),
    ],
)
def test_ignored_and_deprecated_fields_get_a_warning(both, namespace, kind, mistake):
    valid = next(case["valid"] for case in CASES if case["valid"]["kind"] == kind)
    body = changed({"metadata": {"name": "a"}} | valid, mistake)
    path = f"{collection_of(body, namespace)}?dryRun=All"
    assert both.compare("POST", path, body, view=lambda r: r.headers["Warning"]).headers["Warning"]
