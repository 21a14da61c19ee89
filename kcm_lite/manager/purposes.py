"""One-line descriptions of the v1.36 controllers listed in ``manager.descriptors``."""

PURPOSES = {
    name: text.strip()
    for name, _, text in (
        line.partition(" ")
        for line in """\
serviceaccount-token-controller Populates service account token Secrets.
endpoints-controller Lists the addresses of a Service's pods in one Endpoints object.
endpointslice-controller Lists a Service's endpoints in slices, by default of up to 100.
endpointslice-mirroring-controller Mirrors manually managed Endpoints to EndpointSlices.
replicationcontroller-controller Maintains the replica count of legacy ReplicationControllers.
pod-garbage-collector-controller Deletes pods on deleted nodes, and finished pods over a limit.
resourcequota-controller Tracks each namespace's resource usage against its quotas.
namespace-controller Deletes everything in a terminating namespace, then finalizes it.
serviceaccount-controller Creates the "default" service account in every namespace.
garbage-collector-controller Deletes objects whose owners no longer exist.
daemonset-controller Runs one pod on every eligible node.
job-controller Runs pods until enough of them have succeeded.
podgroup-protection-controller Blocks deletion of a PodGroup while it has unfinished pods.
deployment-controller Rolls out a new pod template by scaling ReplicaSets.
replicaset-controller Maintains the desired number of identical pods.
horizontal-pod-autoscaler-controller Scales workloads based on their metrics.
disruption-controller Calculates how many evictions each PodDisruptionBudget allows.
statefulset-controller Manages ordered pods with stable names and their own volumes.
cronjob-controller Creates Jobs on a schedule.
certificatesigningrequest-signing-controller Signs approved requests for the built-in signers.
certificatesigningrequest-approving-controller Approves requests for kubelet client certificates.
certificatesigningrequest-cleaner-controller Deletes old certificate requests.
podcertificaterequest-cleaner-controller Deletes old PodCertificateRequests.
ttl-controller Annotates nodes with a suggested cache lifetime, based on cluster size.
bootstrap-signer-controller Signs the cluster-info ConfigMap for nodes that join the cluster.
token-cleaner-controller Deletes expired bootstrap tokens.
node-ipam-controller Allocates pod CIDRs to nodes, if --allocate-node-cidrs is set.
node-lifecycle-controller Detects and taints nodes that stop sending heartbeats.
service-lb-controller Nothing. cloud-controller-manager provisions load balancers.
node-route-controller Nothing. cloud-controller-manager configures routes between nodes.
cloud-node-lifecycle-controller Nothing. cloud-controller-manager deletes nodes without instances.
persistentvolume-binder-controller Binds PersistentVolumeClaims (PVCs) to volumes.
persistentvolume-attach-detach-controller Attaches volumes to the nodes that need them.
persistentvolume-expander-controller Reports that an enlarged PVC is waiting for its CSI resizer.
clusterrole-aggregation-controller Combines the rules of ClusterRoles into aggregated ClusterRoles.
persistentvolumeclaim-protection-controller Blocks deletion of a PVC while a pod uses it.
persistentvolume-protection-controller Blocks deletion of a volume while it is bound to a PVC.
volumeattributesclass-protection-controller Blocks deletion of a VolumeAttributesClass in use.
ttl-after-finished-controller Deletes finished Jobs when their TTL expires.
root-ca-certificate-publisher-controller Publishes the root CA certificate in every namespace.
kube-apiserver-serving-clustertrustbundle-publisher-controller Publishes the API server's CA bundle.
ephemeral-volume-controller Creates PVCs for generic ephemeral volumes.
storageversion-garbage-collector-controller Cleans up the storage versions of removed API servers.
resourceclaim-controller Creates and releases ResourceClaims for pods that use devices.
resourcepoolstatusrequest-controller Reports how many devices in a pool are available.
device-taint-eviction-controller Evicts pods that use tainted devices.
legacy-serviceaccount-token-cleaner-controller Deletes unused legacy token Secrets.
validatingadmissionpolicy-status-controller Type-checks admission policies and reports the results.
taint-eviction-controller Evicts pods that do not tolerate their node's NoExecute taints.
service-cidr-controller Blocks deletion of a ServiceCIDR while its addresses are in use.
storage-version-migrator-controller Rewrites stored objects in the current storage version.
selinux-warning-controller Warns when pods with conflicting SELinux labels could share a volume.
""".splitlines()
    )
}
"""Descriptions by controller name. Custom controllers have no entry."""
