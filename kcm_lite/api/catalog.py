"""Discovery information for built-in resources: names, scope, subresources and verbs.

In the table, each unindented line is a group and version, in API discovery order. Each line below
it describes a resource: its plural name, its kind, ``cluster`` if it is cluster-scoped, short names
(prefix ``=``), categories (``+``), subresources (``/``), and its verbs if it supports only some.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from typing import NamedTuple

ALL_VERBS = ("create", "delete", "deletecollection", "get", "list", "patch", "update", "watch")


class Entry(NamedTuple):
    """A resource's entry in API discovery."""

    api_version: str
    plural: str
    kind: str
    namespaced: bool = True
    short_names: tuple[str, ...] = ()
    categories: tuple[str, ...] = ()
    subresources: tuple[str, ...] = ()
    verbs: tuple[str, ...] = ALL_VERBS
    singular: str = ""  # set only if it differs from the lowercase kind


@cache
def catalog() -> Mapping[tuple[str, str], Entry]:
    """Return all resources of the latest release by API version and plural."""
    out: dict[tuple[str, str], Entry] = {}
    version = ""
    for line in _TABLE.strip().splitlines():
        plural, *words = line.split()
        if not words:
            version = plural
            continue
        marked = {mark: tuple(w[1:] for w in words if w[0] == mark) for mark in "=+/"}
        verbs = next((w.split(",") for w in words[1:] if w in ("create", "get,list")), ALL_VERBS)
        if plural == "namespaces":
            verbs = [verb for verb in verbs if verb != "deletecollection"]
        out[version, plural] = Entry(
            version,
            plural,
            words[0],
            "cluster" not in words,
            marked["="],
            marked["+"],
            marked["/"],
            tuple(verbs),
        )
    return out


_TABLE = """
v1
  bindings Binding create
  componentstatuses ComponentStatus cluster =cs get,list
  configmaps ConfigMap =cm
  endpoints Endpoints =ep
  events Event =ev
  limitranges LimitRange =limits
  namespaces Namespace cluster =ns /finalize /status
  nodes Node cluster =no /status
  persistentvolumeclaims PersistentVolumeClaim =pvc /status
  persistentvolumes PersistentVolume cluster =pv /status
  pods Pod =po +all /binding /eviction /log /status
  podtemplates PodTemplate
  replicationcontrollers ReplicationController =rc +all /scale /status
  resourcequotas ResourceQuota =quota /status
  secrets Secret
  serviceaccounts ServiceAccount =sa /token
  services Service =svc +all /status
apiregistration.k8s.io/v1
  apiservices APIService cluster +api-extensions /status
apps/v1
  controllerrevisions ControllerRevision
  daemonsets DaemonSet =ds +all /status
  deployments Deployment =deploy +all /scale /status
  replicasets ReplicaSet =rs +all /scale /status
  statefulsets StatefulSet =sts +all /scale /status
events.k8s.io/v1
  events Event =ev
authentication.k8s.io/v1
  selfsubjectreviews SelfSubjectReview cluster create
  tokenreviews TokenReview cluster create
authorization.k8s.io/v1
  localsubjectaccessreviews LocalSubjectAccessReview create
  selfsubjectaccessreviews SelfSubjectAccessReview cluster create
  selfsubjectrulesreviews SelfSubjectRulesReview cluster create
  subjectaccessreviews SubjectAccessReview cluster create
autoscaling/v2
  horizontalpodautoscalers HorizontalPodAutoscaler =hpa +all /status
autoscaling/v1
  horizontalpodautoscalers HorizontalPodAutoscaler =hpa +all /status
batch/v1
  cronjobs CronJob =cj +all /status
  jobs Job +all /status
certificates.k8s.io/v1
  certificatesigningrequests CertificateSigningRequest cluster =csr /approval /status
networking.k8s.io/v1
  ingressclasses IngressClass cluster
  ingresses Ingress =ing /status
  ipaddresses IPAddress cluster =ip
  networkpolicies NetworkPolicy =netpol
  servicecidrs ServiceCIDR cluster /status
policy/v1
  poddisruptionbudgets PodDisruptionBudget =pdb /status
rbac.authorization.k8s.io/v1
  clusterrolebindings ClusterRoleBinding cluster
  clusterroles ClusterRole cluster
  rolebindings RoleBinding
  roles Role
storage.k8s.io/v1
  csidrivers CSIDriver cluster
  csinodes CSINode cluster
  csistoragecapacities CSIStorageCapacity
  storageclasses StorageClass cluster =sc
  volumeattachments VolumeAttachment cluster /status
  volumeattributesclasses VolumeAttributesClass cluster =vac
admissionregistration.k8s.io/v1
  mutatingadmissionpolicies MutatingAdmissionPolicy cluster +api-extensions
  mutatingadmissionpolicybindings MutatingAdmissionPolicyBinding cluster +api-extensions
  mutatingwebhookconfigurations MutatingWebhookConfiguration cluster +api-extensions
  validatingadmissionpolicies ValidatingAdmissionPolicy cluster +api-extensions /status
  validatingadmissionpolicybindings ValidatingAdmissionPolicyBinding cluster +api-extensions
  validatingwebhookconfigurations ValidatingWebhookConfiguration cluster +api-extensions
apiextensions.k8s.io/v1
  customresourcedefinitions CustomResourceDefinition cluster =crd =crds +api-extensions /status
scheduling.k8s.io/v1
  priorityclasses PriorityClass cluster =pc
coordination.k8s.io/v1
  leases Lease
node.k8s.io/v1
  runtimeclasses RuntimeClass cluster
discovery.k8s.io/v1
  endpointslices EndpointSlice
resource.k8s.io/v1
  deviceclasses DeviceClass cluster
  resourceclaims ResourceClaim /status
  resourceclaimtemplates ResourceClaimTemplate
  resourceslices ResourceSlice cluster
flowcontrol.apiserver.k8s.io/v1
  flowschemas FlowSchema cluster /status
  prioritylevelconfigurations PriorityLevelConfiguration cluster /status
"""
