"""The built-in kinds: their names, scope, subresources and API versions.

This is the only list of them. The scheme, API discovery and manifest checks all derive from it.
"""

from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from kcm_lite.util.spelling import closest_ignoring_case

Release = tuple[int, int]

CURRENT_RELEASE: Release = (1, 36)
"""The Kubernetes release that is emulated by default."""

NEWEST_RELEASE: Release = (1, 37)
"""The newest release that can be selected."""

LATEST = "{}.{}".format(*CURRENT_RELEASE)
"""`CURRENT_RELEASE` as a string."""

ALL_VERBS = ("create", "delete", "deletecollection", "get", "list", "patch", "update", "watch")


class APIResource(NamedTuple):
    """How the API serves one version of a kind.

    Attributes:
        singular: The singular name. Empty means the lowercase kind.
        selectable_fields: The paths that field selectors can use, besides name and namespace.
        generation: Whether the API server maintains ``metadata.generation``.
        returns_deleted: Whether a delete responds with the object instead of a Status.
        storage_version: The API version in which objects are stored, if it is another one.
        crd_version: For a custom resource, the item of its CRD's ``spec.versions``.
        since: The first release that serves the kind, if it is newer than the default release.
    """

    api_version: str
    plural: str
    kind: str
    namespaced: bool = True
    short_names: tuple[str, ...] = ()
    categories: tuple[str, ...] = ()
    subresources: tuple[str, ...] = ()
    verbs: tuple[str, ...] = ALL_VERBS
    singular: str = ""
    selectable_fields: tuple[str, ...] = ()
    generation: bool = True
    returns_deleted: bool = False
    storage_version: str = ""
    crd_version: Mapping[str, Any] | None = None
    since: Release = (1, 0)

    @property
    def group(self) -> str:
        """The API group, empty for the core group."""
        return self.api_version.rpartition("/")[0]


# The API versions are in discovery order. A row has a kind, its plural, and words that set the
# other attributes of APIResource: "cluster" means cluster-scoped, and a slash marks a subresource.
_SERVED = """
v1
  Binding bindings verb=create
  ComponentStatus componentstatuses cluster short=cs verb=get verb=list
  ConfigMap configmaps short=cm
  Endpoints endpoints short=ep
  Event events short=ev field=involvedObject.kind field=involvedObject.namespace
    field=involvedObject.name field=involvedObject.uid field=involvedObject.apiVersion
    field=involvedObject.resourceVersion field=involvedObject.fieldPath field=reason
    field=reportingComponent field=source field=type
  LimitRange limitranges short=limits
  Namespace namespaces cluster short=ns /finalize /status returns-deleted verb=create verb=delete
    verb=get verb=list verb=patch verb=update verb=watch field=status.phase
  Node nodes cluster short=no /status field=spec.unschedulable
  PersistentVolumeClaim persistentvolumeclaims short=pvc /status returns-deleted
  PersistentVolume persistentvolumes cluster short=pv /status returns-deleted
  Pod pods short=po category=all /binding /ephemeralcontainers /eviction /log /resize /status
    generation returns-deleted
    field=spec.nodeName field=spec.restartPolicy field=spec.schedulerName
    field=spec.serviceAccountName field=spec.hostNetwork field=status.phase field=status.podIP
    field=status.nominatedNodeName
  PodTemplate podtemplates generation returns-deleted
  ReplicationController replicationcontrollers short=rc category=all /scale /status generation
    field=status.replicas
  ResourceQuota resourcequotas short=quota /status returns-deleted
  Secret secrets field=type
  ServiceAccount serviceaccounts short=sa /token returns-deleted
  Service services short=svc category=all /status returns-deleted field=spec.clusterIP
    field=spec.type
apiregistration.k8s.io/v1
  APIService apiservices cluster category=api-extensions /status
apps/v1
  ControllerRevision controllerrevisions
  DaemonSet daemonsets short=ds category=all /status generation
  Deployment deployments short=deploy category=all /scale /status generation
  ReplicaSet replicasets short=rs category=all /scale /status generation
  StatefulSet statefulsets short=sts category=all /scale /status generation
events.k8s.io/v1
  Event events short=ev storage=v1
authentication.k8s.io/v1
  SelfSubjectReview selfsubjectreviews cluster verb=create
  TokenReview tokenreviews cluster verb=create
authorization.k8s.io/v1
  LocalSubjectAccessReview localsubjectaccessreviews verb=create
  SelfSubjectAccessReview selfsubjectaccessreviews cluster verb=create
  SelfSubjectRulesReview selfsubjectrulesreviews cluster verb=create
  SubjectAccessReview subjectaccessreviews cluster verb=create
autoscaling/v2
  HorizontalPodAutoscaler horizontalpodautoscalers short=hpa category=all /status
autoscaling/v1
  HorizontalPodAutoscaler horizontalpodautoscalers short=hpa category=all /status
    storage=autoscaling/v2
batch/v1
  CronJob cronjobs short=cj category=all /status generation
  Job jobs category=all /status generation field=status.successful
certificates.k8s.io/v1
  CertificateSigningRequest certificatesigningrequests cluster short=csr /approval /status
    field=spec.signerName
  ClusterTrustBundle clustertrustbundles cluster field=spec.signerName since=1.37
  PodCertificateRequest podcertificaterequests /status field=spec.signerName field=spec.podName
    field=spec.nodeName since=1.37
networking.k8s.io/v1
  IngressClass ingressclasses cluster generation
  Ingress ingresses short=ing /status generation
  IPAddress ipaddresses cluster short=ip
  NetworkPolicy networkpolicies short=netpol generation
  ServiceCIDR servicecidrs cluster /status
policy/v1
  PodDisruptionBudget poddisruptionbudgets short=pdb /status generation
rbac.authorization.k8s.io/v1
  ClusterRoleBinding clusterrolebindings cluster
  ClusterRole clusterroles cluster
  RoleBinding rolebindings
  Role roles
storage.k8s.io/v1
  CSIDriver csidrivers cluster returns-deleted
  CSINode csinodes cluster returns-deleted
  CSIStorageCapacity csistoragecapacities
  StorageClass storageclasses cluster short=sc returns-deleted
  VolumeAttachment volumeattachments cluster /status returns-deleted
  VolumeAttributesClass volumeattributesclasses cluster short=vac returns-deleted
admissionregistration.k8s.io/v1
  MutatingAdmissionPolicy mutatingadmissionpolicies cluster category=api-extensions generation
  MutatingAdmissionPolicyBinding mutatingadmissionpolicybindings cluster category=api-extensions
    generation
  MutatingWebhookConfiguration mutatingwebhookconfigurations cluster category=api-extensions
    generation
  ValidatingAdmissionPolicy validatingadmissionpolicies cluster category=api-extensions /status
    generation
  ValidatingAdmissionPolicyBinding validatingadmissionpolicybindings cluster category=api-extensions
    generation
  ValidatingWebhookConfiguration validatingwebhookconfigurations cluster category=api-extensions
    generation
apiextensions.k8s.io/v1
  CustomResourceDefinition customresourcedefinitions cluster short=crd short=crds
    category=api-extensions /status generation returns-deleted
scheduling.k8s.io/v1
  PriorityClass priorityclasses cluster short=pc generation
coordination.k8s.io/v1
  Lease leases
node.k8s.io/v1
  RuntimeClass runtimeclasses cluster
discovery.k8s.io/v1
  EndpointSlice endpointslices generation
resource.k8s.io/v1
  DeviceClass deviceclasses cluster generation returns-deleted
  DeviceTaintRule devicetaintrules cluster /status generation returns-deleted since=1.37
  ResourceClaim resourceclaims /status returns-deleted
  ResourceClaimTemplate resourceclaimtemplates returns-deleted
  ResourceSlice resourceslices cluster generation returns-deleted
storagemigration.k8s.io/v1
  StorageVersionMigration storageversionmigrations cluster /status since=1.37
flowcontrol.apiserver.k8s.io/v1
  FlowSchema flowschemas cluster /status generation
  PriorityLevelConfiguration prioritylevelconfigurations cluster /status generation
"""

# A row has an API version, a release, and the kinds that the release stopped serving by default.
_REMOVED = """
admissionregistration.k8s.io/v1beta1 1.22 MutatingWebhookConfiguration
    ValidatingWebhookConfiguration
apiextensions.k8s.io/v1beta1 1.22 CustomResourceDefinition
apiregistration.k8s.io/v1beta1 1.22 APIService
apps/v1beta1 1.16 ControllerRevision Deployment StatefulSet
apps/v1beta2 1.16 ControllerRevision DaemonSet Deployment ReplicaSet StatefulSet
authentication.k8s.io/v1beta1 1.22 TokenReview
authorization.k8s.io/v1beta1 1.22 LocalSubjectAccessReview SelfSubjectAccessReview
    SelfSubjectRulesReview SubjectAccessReview
autoscaling/v2beta1 1.25 HorizontalPodAutoscaler
autoscaling/v2beta2 1.26 HorizontalPodAutoscaler
batch/v1beta1 1.25 CronJob
certificates.k8s.io/v1beta1 1.22 CertificateSigningRequest
coordination.k8s.io/v1beta1 1.22 Lease
discovery.k8s.io/v1beta1 1.25 EndpointSlice
events.k8s.io/v1beta1 1.25 Event
extensions/v1beta1 1.16 DaemonSet Deployment NetworkPolicy PodSecurityPolicy ReplicaSet
extensions/v1beta1 1.22 Ingress
flowcontrol.apiserver.k8s.io/v1beta1 1.26 FlowSchema PriorityLevelConfiguration
flowcontrol.apiserver.k8s.io/v1beta2 1.29 FlowSchema PriorityLevelConfiguration
flowcontrol.apiserver.k8s.io/v1beta3 1.32 FlowSchema PriorityLevelConfiguration
networking.k8s.io/v1beta1 1.22 Ingress IngressClass
node.k8s.io/v1beta1 1.25 RuntimeClass
policy/v1beta1 1.25 PodDisruptionBudget PodSecurityPolicy
rbac.authorization.k8s.io/v1beta1 1.22 ClusterRole ClusterRoleBinding Role RoleBinding
scheduling.k8s.io/v1beta1 1.22 PriorityClass
storage.k8s.io/v1beta1 1.22 CSIDriver CSINode StorageClass VolumeAttachment
storage.k8s.io/v1beta1 1.27 CSIStorageCapacity
"""

DEPRECATED = {
    ("v1", "ComponentStatus"): "v1 ComponentStatus is deprecated in v1.19+",
    ("v1", "Endpoints"): (
        "v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice"
    ),
}
"""Deprecation warnings that accompany every request for these kinds."""


REMOVED_GROUPS = ("settings.k8s.io", "auditregistration.k8s.io")
"""API groups that do not exist in 1.20 or later."""


def _rows(table: str) -> list[list[str]]:
    """Split a table into rows of words. A line indented by four spaces continues a row."""
    return [line.split() for line in table.strip().replace("\n    ", " ").splitlines()]


def _values(words: list[str], prefix: str) -> tuple[str, ...]:
    return tuple(word.removeprefix(prefix) for word in words if word.startswith(prefix))


def _minor(release: str) -> int:
    return int(release.rpartition(".")[2])


def _parse_served() -> Iterator[APIResource]:
    api_version = ""
    for row in _rows(_SERVED):
        if len(row) == 1:
            api_version = row[0]
            continue
        kind, plural, *words = row
        yield APIResource(
            api_version,
            plural,
            kind,
            namespaced="cluster" not in words,
            short_names=_values(words, "short="),
            categories=_values(words, "category="),
            subresources=_values(words, "/"),
            verbs=_values(words, "verb=") or ALL_VERBS,
            selectable_fields=_values(words, "field="),
            generation="generation" in words,
            returns_deleted="returns-deleted" in words,
            storage_version="".join(_values(words, "storage=")),
            since=(1, max(map(_minor, _values(words, "since=")), default=0)),
        )


BUILT_IN = {(entry.api_version, entry.kind): entry for entry in _parse_served()}
"""The kinds that the default release or a newer one serves, by API version and kind."""

REMOVED_IN = {
    (api_version, kind): release
    for api_version, release, *kinds in _rows(_REMOVED)
    for kind in kinds
}
"""The release that stopped serving a kind, by API version and kind."""

BUILT_IN_GROUPS = frozenset(
    api_version.rpartition("/")[0] for api_version, _ in (*BUILT_IN, *REMOVED_IN)
).union(REMOVED_GROUPS)
"""The past and present API groups of built-in kinds."""


def no_match(api_version: str, kind: str, release: str = LATEST) -> str:
    """Return the client's "no matches for kind" error if a release does not serve a kind.

    Any kind is accepted outside the built-in groups, because it may be a custom resource.

    Args:
        api_version: The manifest's API version, such as ``apps/v1``.
        kind: The manifest's kind.
        release: The API server's Kubernetes version, as ``X.Y``.

    Returns:
        The error message with a suggested fix, or an empty string if the kind is served.
    """
    if (api_version, kind) in BUILT_IN or api_version.rpartition("/")[0] not in BUILT_IN_GROUPS:
        return ""
    removed = REMOVED_IN.get((api_version, kind))
    if removed and _minor(release) < _minor(removed):
        return ""
    hints = [f"removed in {removed}"] if removed else []
    if versions := [version for version, other in BUILT_IN if other == kind]:
        group = api_version.rpartition("/")[0]
        in_group = [version for version in versions if version.rpartition("/")[0] == group]
        hints.append(f"use {(in_group or versions)[0]}")
    elif removed:
        hints.append("with no replacement")
    elif close := closest_ignoring_case(kind, (other for _, other in BUILT_IN)):
        hints.append(f'did you mean "{close}"?')
    hint = f" ({', '.join(hints)})" if hints else ""
    return f'no matches for kind "{kind}" in version "{api_version}"{hint}'


TEMPLATE_PATHS: dict[str, str] = {
    "CronJob": "spec.jobTemplate.spec.template",
    "DaemonSet": "spec.template",
    "Deployment": "spec.template",
    "Job": "spec.template",
    "Pod": "",
    "PodTemplate": "template",
    "ReplicaSet": "spec.template",
    "ReplicationController": "spec.template",
    "StatefulSet": "spec.template",
}
"""The path to the pod template in each kind."""
