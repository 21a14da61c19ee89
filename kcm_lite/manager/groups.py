"""Every flag of kube-controller-manager v1.36 and v1.37, declared in groups of settings.

Each setting has a field name, a flag, a default and help text. A group's ``section`` is the heading
under which ``--help`` lists its flags. Settings without a flag are set in code. The groups follow
the order of upstream's ``ApplyTo`` and ``Validate``.

See: chapter *Options in depth*, *Declare each setting once*.
"""

from functools import partial

from kcm_lite.api.quantity import Quantity
from kcm_lite.manager import govalues as go
from kcm_lite.manager.settings import Group, Setting

HOUR, MINUTE = 3600.0, 60.0

boolean = partial(Setting, go.BOOL)
string = partial(Setting, go.STRING)
strings = partial(Setting, go.STRINGS)
int32 = partial(Setting, go.INT32)
integer = partial(Setting, go.INT)
float32 = partial(Setting, go.FLOAT32)
duration = partial(Setting, go.DURATION)
components = partial(Setting, go.COMPONENTS)

# fmt: off

class DebuggingConfiguration(Group, section="debugging"):
    """Profiling settings for the debug endpoints."""
    enable_profiling = boolean("profiling", True, "Serve profiling data under /debug/pprof on the HTTPS server")
    enable_contention_profiling = boolean("contention-profiling", False, "Also collect profiling data about blocked goroutines. This applies only if --profiling is enabled")

class LeaderMigrationOptions(Group, section="leader-migration"):
    """Options for migrating controllers between controller managers."""
    enabled = boolean("enable-leader-migration", False, "Enable leader migration, which uses an additional lock to move controllers safely from one controller manager to another")
    controller_migration_config = string("leader-migration-config", "", "Path to the configuration file for leader migration. If this is not set, the built-in configuration is used")

class ClientConnectionConfiguration(Group, section="generic"):
    """Settings for the connection to the API server."""
    kubeconfig = string("kubeconfig", "", "Path to a kubeconfig file that contains the address of the API server and the credentials for connecting to it", section="misc")
    accept_content_types = string("", "")
    content_type = string("kube-api-content-type", "application/vnd.kubernetes.protobuf", "Content type in which requests to the API server are encoded")
    qps = float32("kube-api-qps", 20.0, "Maximum number of requests per second that each controller sends to the API server. A few, such as the namespace controller, get a multiple of this")
    burst = int32("kube-api-burst", 30, "Maximum number of requests that each controller can send in a burst before --kube-api-qps applies")

class LeaderElectionConfiguration(Group, section="generic"):
    """Leader election settings."""
    leader_elect = boolean("leader-elect", True, "Use leader election, so that only one of several controller manager instances runs the controllers at a time")
    lease_duration = duration("leader-elect-lease-duration", 15.0, "How long the other candidates wait after they last observed a renewal before they try to take over the lease")
    renew_deadline = duration("leader-elect-renew-deadline", 10.0, "How long the leader keeps trying to renew its lease before it gives up leadership")
    retry_period = duration("leader-elect-retry-period", 2.0, "How long to wait between attempts to acquire or renew the leader election lease")
    resource_lock = string("leader-elect-resource-lock", "leases", "Type of the API object that is used as the leader election lock")
    resource_name = string("leader-elect-resource-name", "", "Name of the API object that is used as the leader election lock")
    resource_namespace = string("leader-elect-resource-namespace", "", "Namespace of the API object that is used as the leader election lock")

class GenericControllerManagerConfiguration(Group, section="generic"):
    """Settings common to all controller managers."""
    debugging: DebuggingConfiguration
    client_connection: ClientConnectionConfiguration
    leader_election: LeaderElectionConfiguration
    min_resync_period = duration("min-resync-period", 12 * HOUR, "Minimum time between informer resyncs. The actual period is chosen at random between this value and twice this value")
    controller_start_interval = duration("controller-start-interval", 0.0, "Minimum delay before each controller starts. The controllers wait concurrently, each for up to twice this long")
    controllers = strings("controllers", ["*"], "Comma-separated list of controllers to run. Use * for all controllers that are enabled by default, NAME to enable a controller, and -NAME to disable one")
    leader_migration_enabled = boolean("", False)

class CloudProviderConfiguration(Group, section="generic"):
    """The cloud provider's name and config file."""
    name = string("cloud-provider", "", "Name of the cloud provider. The value must be either empty or 'external'")
    cloud_config_file = string("cloud-config", "", "Unused. Formerly the path to the cloud provider's configuration file")

class KubeCloudSharedConfiguration(Group, section="generic"):
    """Settings shared with cloud-controller-manager."""
    cloud_provider: CloudProviderConfiguration
    external_cloud_volume_plugin = string("external-cloud-volume-plugin", "", "Unused. Formerly the in-tree volume plugin to load when --cloud-provider is set to 'external'")
    use_service_account_credentials = boolean("use-service-account-credentials", False, "Authenticate each controller to the API server with its own service account")
    allow_untagged_cloud = boolean("allow-untagged-cloud", False, "Deprecated: accept cloud instances without a cluster tag", hidden=True)
    route_reconciliation_period = duration("route-reconciliation-period", 10.0, "Unused. Formerly the interval for reconciling a cloud provider's routes")
    node_monitor_period = duration("node-monitor-period", 5.0, "How often the node lifecycle controller checks the health of each node")
    cluster_name = string("cluster-name", "kubernetes", "Unused. Formerly the prefix of the cluster's resources at a cloud provider")
    cluster_cidr = string("cluster-cidr", "", "IP address range for the cluster's pods, in CIDR notation. For a dual-stack cluster, specify two ranges separated by a comma")
    allocate_node_cidrs = boolean("allocate-node-cidrs", False, "Assign each node a range of pod IP addresses from --cluster-cidr")
    cidr_allocator_type = string("cidr-allocator-type", "RangeAllocator", "Type of allocator that assigns pod IP address ranges to nodes")
    configure_cloud_routes = boolean("configure-cloud-routes", True, "Unused. Formerly created a route in the cloud provider's network for each node's pod IP address range")
    node_sync_period = duration("node-sync-period", 0.0, "Deprecated; has no effect", hidden=True)

class AttachDetachControllerConfiguration(Group, section="persistentvolume-attach-detach-controller"):
    """Settings for attaching volumes to nodes and detaching them."""
    disable_attach_detach_reconciler_sync = boolean("disable-attach-detach-reconcile-sync", False, "Disable the periodic check that volumes are still attached to their nodes")
    reconciler_sync_loop_period = duration("attach-detach-reconcile-sync-period", MINUTE, "How often to check that volumes are still attached to their nodes")
    disable_force_detach_on_timeout = boolean("disable-force-detach-on-timeout", False, "Do not forcibly detach a volume from a node when the volume has not been unmounted within the timeout")

class CSRSigningControllerConfiguration(Group, section="certificatesigningrequest-signing-controller"):
    """Settings for signing CertificateSigningRequests."""
    cluster_signing_cert_file = string("cluster-signing-cert-file", "", "Path to the CA certificate that all built-in signers use to issue certificates for CertificateSigningRequests. This flag cannot be combined with the flags for individual signers")
    cluster_signing_key_file = string("cluster-signing-key-file", "", "Path to the CA private key that all built-in signers use to sign certificates. This flag cannot be combined with the flags for individual signers")
    kubelet_serving_cert_file = string("cluster-signing-kubelet-serving-cert-file", "", "Path to the CA certificate that the kubernetes.io/kubelet-serving signer uses to issue serving certificates for kubelets")
    kubelet_serving_key_file = string("cluster-signing-kubelet-serving-key-file", "", "Path to the CA private key that the kubernetes.io/kubelet-serving signer uses to sign serving certificates for kubelets")
    kubelet_client_cert_file = string("cluster-signing-kubelet-client-cert-file", "", "Path to the CA certificate that the kubernetes.io/kube-apiserver-client-kubelet signer uses to issue client certificates for kubelets")
    kubelet_client_key_file = string("cluster-signing-kubelet-client-key-file", "", "Path to the CA private key that the kubernetes.io/kube-apiserver-client-kubelet signer uses to sign client certificates for kubelets")
    kube_apiserver_client_cert_file = string("cluster-signing-kube-apiserver-client-cert-file", "", "Path to the CA certificate that the kubernetes.io/kube-apiserver-client signer uses to issue certificates for clients of the API server")
    kube_apiserver_client_key_file = string("cluster-signing-kube-apiserver-client-key-file", "", "Path to the CA private key that the kubernetes.io/kube-apiserver-client signer uses to sign certificates for clients of the API server")
    legacy_unknown_cert_file = string("cluster-signing-legacy-unknown-cert-file", "", "Path to the CA certificate that the kubernetes.io/legacy-unknown signer uses to issue certificates")
    legacy_unknown_key_file = string("cluster-signing-legacy-unknown-key-file", "", "Path to the CA private key that the kubernetes.io/legacy-unknown signer uses to sign certificates")
    cluster_signing_duration = duration("cluster-signing-duration", 8760 * HOUR, "Maximum validity period of the certificates that are issued for CertificateSigningRequests")

class DaemonSetControllerConfiguration(Group, section="daemonset-controller"):
    """Settings for the DaemonSet controller."""
    concurrent_daemon_set_syncs = int32("concurrent-daemonset-syncs", 2, "Number of DaemonSets that can be synced concurrently")

class DeploymentControllerConfiguration(Group, section="deployment-controller"):
    """Settings for the Deployment controller."""
    concurrent_deployment_syncs = int32("concurrent-deployment-syncs", 5, "Number of Deployments that can be synced concurrently")

class DeviceTaintEvictionControllerConfiguration(Group, section="device-taint-eviction-controller"):
    """Settings for evicting pods that use tainted devices."""
    concurrent_syncs = int32("concurrent-device-taint-eviction-syncs", 8, "Number of workers that concurrently evict pods that use tainted devices")

class _DisruptionControllerConfiguration(Group, section="disruption-controller"):
    """Settings for the disruption controller, which Kubernetes 1.37 added."""
    concurrent_syncs = int32("concurrent-disruption-syncs", 1, "Number of PodDisruptionBudgets that can be synced concurrently. Kubernetes added this flag in 1.37")

class ResourceClaimControllerConfiguration(Group, section="resourceclaim-controller"):
    """Settings for creating ResourceClaims from templates."""
    concurrent_syncs = int32("concurrent-resourceclaim-syncs", 50, "Number of workers that concurrently create and clean up ResourceClaims for pods")

class StatefulSetControllerConfiguration(Group, section="statefulset-controller"):
    """Settings for the StatefulSet controller."""
    concurrent_stateful_set_syncs = int32("concurrent-statefulset-syncs", 5, "Number of StatefulSets that can be synced concurrently")

class DeprecatedControllerConfiguration(Group, section="deprecated"):
    """Deprecated settings. There are currently none."""

class EndpointControllerConfiguration(Group, section="endpoints-controller"):
    """Settings for the controller that maintains legacy Endpoints objects."""
    concurrent_endpoint_syncs = int32("concurrent-endpoint-syncs", 5, "Number of Endpoints objects that can be synced concurrently")
    endpoint_updates_batch_period = duration("endpoint-updates-batch-period", 0.0, "How long to wait after a pod changes before updating Endpoints, so that several changes can be combined into one update")

class EndpointSliceControllerConfiguration(Group, section="endpointslice-controller"):
    """Settings for the EndpointSlice controller."""
    concurrent_service_endpoint_syncs = int32("concurrent-service-endpoint-syncs", 5, "Number of Services whose EndpointSlices can be synced concurrently. The value must be between 1 and 50")
    max_endpoints_per_slice = int32("max-endpoints-per-slice", 100, "Maximum number of endpoints in one EndpointSlice. The value must be between 1 and 1000")
    endpoint_updates_batch_period = duration("endpointslice-updates-batch-period", 0.0, "How long to wait after a pod changes before updating EndpointSlices, so that several changes can be combined into one update")

class EndpointSliceMirroringControllerConfiguration(Group, section="endpointslice-mirroring-controller"):
    """Settings for mirroring manually managed Endpoints to EndpointSlices."""
    mirroring_concurrent_service_endpoint_syncs = int32("mirroring-concurrent-service-endpoint-syncs", 5, "Number of Endpoints objects that can be mirrored to EndpointSlices concurrently. The value must be between 1 and 50")
    mirroring_max_endpoints_per_subset = int32("mirroring-max-endpoints-per-subset", 1000, "Maximum number of addresses that are mirrored to EndpointSlices from each subset of an Endpoints object. The value must be between 1 and 1000")
    mirroring_endpoint_updates_batch_period = duration("mirroring-endpointslice-updates-batch-period", 0.0, "How long to wait before updating mirrored EndpointSlices, so that several changes can be combined into one update")

class EphemeralVolumeControllerConfiguration(Group, section="ephemeral-volume-controller"):
    """Settings for the ephemeral volume controller."""
    concurrent_ephemeral_volume_syncs = int32("concurrent-ephemeralvolume-syncs", 5, "Number of workers that concurrently create PersistentVolumeClaims for ephemeral volumes")

class GarbageCollectorControllerConfiguration(Group, section="garbage-collector-controller"):
    """Settings for the garbage collector, which deletes objects whose owners no longer exist."""
    concurrent_gc_syncs = int32("concurrent-gc-syncs", 20, "Number of garbage collector workers that run concurrently")
    enable_garbage_collector = boolean("enable-garbage-collector", True, "Run the garbage collector, which deletes objects whose owners no longer exist. Set this to the same value as the kube-apiserver flag of the same name")
    gc_ignored_resources = components("", [])

class HPAControllerConfiguration(Group, section="horizontal-pod-autoscaler-controller"):
    """Settings for the HorizontalPodAutoscaler (HPA) controller."""
    concurrent_horizontal_pod_autoscaler_syncs = int32("concurrent-horizontal-pod-autoscaler-syncs", 5, "Number of HorizontalPodAutoscalers that can be synced concurrently")
    horizontal_pod_autoscaler_sync_period = duration("horizontal-pod-autoscaler-sync-period", 15.0, "How often each HorizontalPodAutoscaler recalculates the desired number of replicas")
    horizontal_pod_autoscaler_downscale_stabilization_window = duration("horizontal-pod-autoscaler-downscale-stabilization", 5 * MINUTE, "Default length of the stabilization window for scaling down. The autoscaler does not scale below the highest replica count that it recommended during this window")
    horizontal_pod_autoscaler_tolerance = Setting(go.FLOAT64, "horizontal-pod-autoscaler-tolerance", 0.1, "How far a metric can differ from its target before the autoscaler changes the replica count, unless the HPA sets a tolerance. For example, 0.1 means that differences of up to 10% are ignored")
    horizontal_pod_autoscaler_cpu_initialization_period = duration("horizontal-pod-autoscaler-cpu-initialization-period", 5 * MINUTE, "Length of the warm-up period after a pod starts. During this period, the autoscaler uses the pod's CPU usage only if the pod is ready and the usage was measured after it became ready")
    horizontal_pod_autoscaler_initial_readiness_delay = duration("horizontal-pod-autoscaler-initial-readiness-delay", 30.0, "Length of the period in which a new pod reports its initial readiness. If a pod is unready and its readiness last changed during this period, the autoscaler assumes that the pod has never been ready and ignores its CPU usage")

class JobControllerConfiguration(Group, section="job-controller"):
    """Settings for the Job controller."""
    concurrent_job_syncs = int32("concurrent-job-syncs", 5, "Number of Jobs that can be synced concurrently")

class CronJobControllerConfiguration(Group, section="cronjob-controller"):
    """Settings for the CronJob controller."""
    concurrent_cron_job_syncs = int32("concurrent-cron-job-syncs", 5, "Number of CronJobs that can be synced concurrently")

class LegacySATokenCleanerConfiguration(Group, section="legacy-serviceaccount-token-cleaner-controller"):
    """Settings for cleaning up unused legacy service account tokens."""
    clean_up_period = duration("legacy-service-account-token-clean-up-period", 8760 * HOUR, "How long an automatically generated legacy service account token must remain unused before it can be cleaned up")

class NamespaceControllerConfiguration(Group, section="namespace-controller"):
    """Settings for the namespace controller, which empties terminating namespaces."""
    namespace_sync_period = duration("namespace-sync-period", 5 * MINUTE, "How often the namespace controller resyncs all namespaces")
    concurrent_namespace_syncs = int32("concurrent-namespace-syncs", 10, "Number of terminating namespaces that can be synced concurrently")

class NodeIPAMControllerConfiguration(Group, section="node-ipam-controller"):
    """Settings for allocating pod CIDRs to nodes."""
    service_cidr = string("service-cluster-ip-range", "", "IP address range for Services, in CIDR notation. These addresses are excluded when pod IP address ranges are assigned to nodes")
    secondary_service_cidr = string("", "")
    node_cidr_mask_size = int32("node-cidr-mask-size", 0, "Prefix length of the pod IP address range that is assigned to each node in a single-stack cluster")
    node_cidr_mask_size_ipv4 = int32("node-cidr-mask-size-ipv4", 0, "Prefix length of the IPv4 pod address range that is assigned to each node")
    node_cidr_mask_size_ipv6 = int32("node-cidr-mask-size-ipv6", 0, "Prefix length of the IPv6 pod address range that is assigned to each node")

class NodeLifecycleControllerConfiguration(Group, section="node-lifecycle-controller"):
    """Settings for detecting unhealthy nodes and evicting their pods."""
    node_startup_grace_period = duration("node-startup-grace-period", MINUTE, "How long to wait for a new node's first heartbeat before marking the node as unhealthy")
    node_monitor_grace_period = duration("node-monitor-grace-period", 50.0, "How long a running node can go without sending a heartbeat before it is marked as unhealthy")
    node_eviction_rate = float32("node-eviction-rate", 0.1, "Rate at which pods are evicted from failed nodes in a healthy zone, in nodes per second. For example, 0.1 means one node every 10 seconds")
    secondary_node_eviction_rate = float32("secondary-node-eviction-rate", 0.01, "Rate at which pods are evicted from failed nodes in an unhealthy zone, in nodes per second. This rate applies only to zones that have more nodes than --large-cluster-size-threshold")
    large_cluster_size_threshold = int32("large-cluster-size-threshold", 50, "Number of nodes above which a zone is considered large. When a zone becomes unhealthy, evictions slow down to --secondary-node-eviction-rate if the zone is large, and stop otherwise")
    unhealthy_zone_threshold = float32("unhealthy-zone-threshold", 0.55, "Fraction of a zone's nodes that must be NotReady for the zone to be considered unhealthy. In addition, at least three nodes must be NotReady, and at least one Ready")

class PersistentVolumeBinderControllerConfiguration(Group, section="persistentvolume-binder-controller"):
    """Settings for binding PersistentVolumeClaims to PersistentVolumes."""
    pv_claim_binder_sync_period = duration("pvclaimbinder-sync-period", 15.0, "How often to resync all PersistentVolumes and PersistentVolumeClaims")
    pod_template_file_path_nfs = string("pv-recycler-pod-template-filepath-nfs", "", "Path to the template for the pod that recycles an NFS PersistentVolume by deleting its contents")
    minimum_timeout_nfs = int32("pv-recycler-minimum-timeout-nfs", 300, "Minimum timeout, in seconds, for the pod that recycles an NFS PersistentVolume")
    increment_timeout_nfs = int32("pv-recycler-increment-timeout-nfs", 30, "Number of seconds by which the timeout for recycling an NFS PersistentVolume increases for each GiB of the volume's size")
    pod_template_file_path_host_path = string("pv-recycler-pod-template-filepath-hostpath", "", "Path to the template for the pod that recycles a hostPath PersistentVolume by deleting its contents")
    minimum_timeout_host_path = int32("pv-recycler-minimum-timeout-hostpath", 60, "Minimum timeout, in seconds, for the pod that recycles a hostPath PersistentVolume")
    increment_timeout_host_path = int32("pv-recycler-timeout-increment-hostpath", 30, "Number of seconds by which the timeout for recycling a hostPath PersistentVolume increases for each GiB of the volume's size")
    enable_host_path_provisioning = boolean("enable-hostpath-provisioner", False, "Allow hostPath PersistentVolumes to be provisioned dynamically. Use this only in test clusters")
    enable_dynamic_provisioning = boolean("enable-dynamic-provisioning", True, "Create PersistentVolumes on demand for PersistentVolumeClaims, if the volume plugin supports it")
    flex_volume_plugin_dir = string("flex-volume-plugin-dir", "/usr/libexec/kubernetes/kubelet-plugins/volume/exec/", "Path to the directory that contains FlexVolume plugins")

class PodGCControllerConfiguration(Group, section="pod-garbage-collector-controller"):
    """Settings for the pod garbage collector."""
    terminated_pod_gc_threshold = int32("terminated-pod-gc-threshold", 12_500, "Maximum number of finished pods to keep. The pod garbage collector deletes the excess. A value of 0 or less disables this cleanup")

class ReplicaSetControllerConfiguration(Group, section="replicaset-controller"):
    """Settings for the ReplicaSet controller."""
    concurrent_rs_syncs = int32("concurrent-replicaset-syncs", 5, "Number of ReplicaSets that can be synced concurrently")

class ReplicationControllerConfiguration(Group, section="replicationcontroller-controller"):
    """Settings for syncing ReplicationControllers."""
    concurrent_rc_syncs = int32("concurrent_rc_syncs", 5, "Number of ReplicationControllers that can be synced concurrently")

class ResourceQuotaControllerConfiguration(Group, section="resourcequota-controller"):
    """Settings for the ResourceQuota controller."""
    resource_quota_sync_period = duration("resource-quota-sync-period", 5 * MINUTE, "How often to recalculate the resource usage of every ResourceQuota")
    concurrent_resource_quota_syncs = int32("concurrent-resource-quota-syncs", 5, "Number of ResourceQuotas that can be synced concurrently")

class SAControllerConfiguration(Group, section="serviceaccount-controller"):
    """Settings for the service account controller and the token controller, which needs a key."""
    service_account_key_file = string("service-account-private-key-file", "", "Path to the PEM-encoded private key that is used to sign the tokens in service account token Secrets")
    concurrent_sa_token_syncs = int32("concurrent-serviceaccount-token-syncs", 5, "Number of service account tokens that can be synced concurrently")
    root_ca_file = string("root-ca-file", "", "Path to the root CA bundle that is added to service account token Secrets and published in a ConfigMap in every namespace")

class ServiceControllerConfiguration(Group, section="service-lb-controller"):
    """Settings for the controller that manages cloud load balancers."""
    concurrent_service_syncs = int32("concurrent-service-syncs", 1, "Unused. Formerly the number of LoadBalancer Services that could be synced concurrently")

class TTLAfterFinishedControllerConfiguration(Group, section="ttl-after-finished-controller"):
    """Settings for deleting finished Jobs after their TTL expires."""
    concurrent_ttl_syncs = int32("concurrent-ttl-after-finished-syncs", 5, "Number of workers that concurrently delete finished Jobs whose TTL has expired")

class ValidatingAdmissionPolicyStatusControllerConfiguration(Group, section="validatingadmissionpolicy-status-controller"):
    """Settings for type-checking ValidatingAdmissionPolicies."""
    concurrent_policy_syncs = int32("concurrent-validating-admission-policy-status-syncs", 5, "Number of ValidatingAdmissionPolicies whose status can be updated concurrently")

class KubeControllerManagerConfiguration(Group):
    """The component config: all the settings that controllers read, in ``apply_to`` order."""
    generic: GenericControllerManagerConfiguration
    kube_cloud_shared: KubeCloudSharedConfiguration
    attach_detach_controller: AttachDetachControllerConfiguration
    csr_signing_controller: CSRSigningControllerConfiguration
    daemon_set_controller: DaemonSetControllerConfiguration
    deployment_controller: DeploymentControllerConfiguration
    device_taint_eviction_controller: DeviceTaintEvictionControllerConfiguration
    disruption_controller: _DisruptionControllerConfiguration
    resource_claim_controller: ResourceClaimControllerConfiguration
    stateful_set_controller: StatefulSetControllerConfiguration
    deprecated_controller: DeprecatedControllerConfiguration
    endpoint_controller: EndpointControllerConfiguration
    endpoint_slice_controller: EndpointSliceControllerConfiguration
    endpoint_slice_mirroring_controller: EndpointSliceMirroringControllerConfiguration
    ephemeral_volume_controller: EphemeralVolumeControllerConfiguration
    garbage_collector_controller: GarbageCollectorControllerConfiguration
    hpa_controller: HPAControllerConfiguration
    job_controller: JobControllerConfiguration
    cron_job_controller: CronJobControllerConfiguration
    legacy_sa_token_cleaner: LegacySATokenCleanerConfiguration
    namespace_controller: NamespaceControllerConfiguration
    node_ipam_controller: NodeIPAMControllerConfiguration
    node_lifecycle_controller: NodeLifecycleControllerConfiguration
    persistent_volume_binder_controller: PersistentVolumeBinderControllerConfiguration
    pod_gc_controller: PodGCControllerConfiguration
    replica_set_controller: ReplicaSetControllerConfiguration
    replication_controller: ReplicationControllerConfiguration
    resource_quota_controller: ResourceQuotaControllerConfiguration
    sa_controller: SAControllerConfiguration
    service_controller: ServiceControllerConfiguration
    ttl_after_finished_controller: TTLAfterFinishedControllerConfiguration
    validating_admission_policy_status_controller: ValidatingAdmissionPolicyStatusControllerConfiguration

# ---- options that are not part of the component config

class SecureServingOptions(Group, section="secure serving"):
    """Options for the HTTPS server."""
    bind_address = Setting(go.ADDRESS, "bind-address", "0.0.0.0", "IP address on which the HTTPS server listens. If you specify 0.0.0.0 or ::, kcm-lite listens only on 127.0.0.1")
    bind_port = integer("secure-port", 443, "Port on which the HTTPS server listens. Set this to 0 to disable the server")
    disable_http2_serving = boolean("disable-http2-serving", False, "Disable HTTP/2, so that the HTTPS server uses only HTTP/1.1")
    cert_directory = string("cert-dir", "apiserver.local.config/certificates", "Directory in which the HTTPS server's self-signed certificate and private key are stored. This flag is ignored if --tls-cert-file is set")
    pair_name = string("", "apiserver")
    cert_file = string("tls-cert-file", "", "Path to the TLS certificate for the HTTPS server. If this is not set, a self-signed certificate is generated")
    key_file = string("tls-private-key-file", "", "Path to the private key that matches the certificate in --tls-cert-file")
    cipher_suites = strings("tls-cipher-suites", [], "Comma-separated list of cipher suites that the HTTPS server allows for TLS 1.2 connections")
    curve_preferences = Setting(go.INT32S, "tls-curve-preferences", [], "Comma-separated list of the key exchange curves that the HTTPS server allows, specified by their numeric IDs")
    min_tls_version = string("tls-min-version", "", "Minimum TLS version that the HTTPS server accepts, such as VersionTLS12")
    sni_cert_keys = Setting(go.CERTIFICATES, "tls-sni-cert-key", [], "Paths to an additional certificate and its private key, which are used when a client requests a matching server name (SNI). This flag can be repeated")
    http2_max_streams_per_connection = integer("http2-max-streams-per-connection", 0, "Maximum number of concurrent streams in one HTTP/2 connection. A value of 0 selects the HTTP library's default")
    permit_port_sharing = boolean("permit-port-sharing", False, "Bind the HTTPS port with SO_REUSEPORT, so that several processes can listen on the same port")
    permit_address_sharing = boolean("permit-address-sharing", False, "Bind the HTTPS port with SO_REUSEADDR, so that the port can be reused while old connections are still in the TIME_WAIT state")

class DelegatingAuthenticationOptions(Group, section="authentication"):
    """Options for authenticating requests to the HTTPS server."""
    remote_kubeconfig_file = string("authentication-kubeconfig", "", "Path to the kubeconfig file that is used to verify clients' bearer tokens through the TokenReview API")
    remote_kubeconfig_file_optional = boolean("", False)
    cache_ttl = duration("authentication-token-webhook-cache-ttl", 10.0, "How long to cache the result of verifying a bearer token")
    client_ca = string("client-ca-file", "", "Path to the CA bundle that is used to verify the certificates of clients that connect to the HTTPS server")
    username_headers = strings("requestheader-username-headers", ["x-remote-user"], "Request headers in which an authenticating proxy passes the user's name")
    uid_headers = strings("requestheader-uid-headers", [], "Request headers in which an authenticating proxy passes the user's UID")
    group_headers = strings("requestheader-group-headers", ["x-remote-group"], "Request headers in which an authenticating proxy passes the user's groups")
    extra_header_prefixes = strings("requestheader-extra-headers-prefix", ["x-remote-extra-"], "Prefixes of the request headers in which an authenticating proxy passes additional information about the user")
    request_header_ca = string("requestheader-client-ca-file", "", "Path to the CA bundle that is used to verify an authenticating proxy's client certificate. Request headers that identify a user are trusted only if this verification succeeds")
    allowed_names = strings("requestheader-allowed-names", [], "Common names that are accepted in an authenticating proxy's client certificate. If the list is empty, any name is accepted")
    skip_in_cluster_lookup = boolean("authentication-skip-lookup", False, "Do not look up authentication settings in the cluster when they are missing from the command line")
    tolerate_in_cluster_lookup_failure = boolean("authentication-tolerate-lookup-failure", False, "Continue to start up even if the authentication settings cannot be read from the cluster")

class DelegatingAuthorizationOptions(Group, section="authorization"):
    """Options for authorizing requests to the HTTPS server."""
    remote_kubeconfig_file = string("authorization-kubeconfig", "", "Path to the kubeconfig file that is used to check clients' permissions through the SubjectAccessReview API")
    remote_kubeconfig_file_optional = boolean("", False)
    allow_cache_ttl = duration("authorization-webhook-cache-authorized-ttl", 10.0, "How long to cache an authorization decision that allows a request")
    deny_cache_ttl = duration("authorization-webhook-cache-unauthorized-ttl", 10.0, "How long to cache an authorization decision that denies a request")
    always_allow_paths = strings("authorization-always-allow-paths", ["/healthz", "/readyz", "/livez"], "Comma-separated list of HTTP paths that clients can access without authorization")

class MetricsOptions(Group, section="metrics"):
    """Options for the ``/metrics`` endpoint."""
    show_hidden_metrics_for_version = string("show-hidden-metrics-for-version", "", "Expose the deprecated metrics that are hidden in this release. The value must be the previous minor version, in the form MAJOR.MINOR")
    disabled_metrics = strings("disabled-metrics", [], "Comma-separated list of the names of metrics to disable")
    allow_list_mapping = Setting(go.PAIRS, "allow-metric-labels", {}, "Restrict the values that metric labels can have. Each entry maps a metric name and a label name to a list of allowed values")
    allow_list_mapping_manifest = string("allow-metric-labels-manifest", "", "Path to a file that lists the allowed values of metric labels, as an alternative to --allow-metric-labels")

class LoggingOptions(Group, section="logs"):
    """Options for log verbosity and format."""
    format = string("logging-format", "text", "Format of the log output, either 'text' or 'json'")
    flush_frequency = duration("log-flush-frequency", 5.0, "Maximum time for which log messages are buffered before they are written")
    verbosity = Setting(go.LEVEL, "v", 0, "Verbosity level of the log. Failures are always logged. In kcm-lite, level 2 adds every write request, 4 every sync, and 6 every read request", short="v")
    vmodule = Setting(go.VMODULE, "vmodule", {}, "Comma-separated list of PATTERN=N entries that set the log verbosity to N for the source files that match PATTERN")
    split_stream = boolean("log-text-split-stream", False, "In the text log format, write errors to standard error and informational messages to standard output")
    info_buffer_size = Setting(go.QUANTITY, "log-text-info-buffer-size", Quantity(0), "Size in bytes of the buffer for informational log messages. This applies only if --log-text-split-stream is enabled")
    json_split_stream = boolean("log-json-split-stream", False, "In the JSON log format, write errors to standard error and informational messages to standard output")
    json_info_buffer_size = Setting(go.QUANTITY, "log-json-info-buffer-size", Quantity(0), "Size in bytes of the buffer for informational log messages. This applies only if --log-json-split-stream is enabled")

class ComponentGlobalsOptions(Group, section="generic"):
    """Options for version emulation and feature gates."""
    emulated_version = strings("emulated-version", [], "Emulate the APIs and features of this Kubernetes version, specified as MAJOR.MINOR")
    min_compatibility_version = strings("min-compatibility-version", [], "Oldest Kubernetes control plane version with which the controller manager must remain compatible")
    feature_gates = components("feature-gates", [], "Comma-separated list of NAME=true or NAME=false pairs that enable or disable features. The following feature gates are available")

class GlobalFlags(Group, section="global"):
    """Flags common to all commands."""
    help = boolean("help", False, "Print this help message and exit", short="h")
    version = Setting(go.VERSION, "version", "false", "Print the Kubernetes version and exit. Use --version=raw to print the individual version fields, or --version=vX.Y.Z to override the version that is printed")

class KubeControllerManagerOptions(KubeControllerManagerConfiguration):
    """All command-line options: the component config plus serving, logging and other options."""
    leader_migration: LeaderMigrationOptions
    secure_serving: SecureServingOptions
    authentication: DelegatingAuthenticationOptions
    authorization: DelegatingAuthorizationOptions
    metrics: MetricsOptions
    logs: LoggingOptions
    component_globals: ComponentGlobalsOptions
    global_flags: GlobalFlags
    master = string("master", "", "URL of the API server. If --kubeconfig is also set, this URL overrides the server address in that file", section="misc")
    controller_shutdown_timeout = duration("controller-shutdown-timeout", 10.0, "How long to wait for the controllers to stop when the controller manager shuts down", section="generic")

class InsecureServingOptions(Group, section="insecure serving"):
    """Options for the unauthenticated HTTP server.

    They were removed in 1.24; before that, enabling the server was already an error.
    """
    bind_port = integer("port", 0, "Port for the insecure HTTP server. Kubernetes 1.22 accepts only 0, which disables the server")

SECTIONS = (
    "debugging", "leader-migration", "generic", "service-lb-controller", "secure serving",
    "authentication", "authorization", "persistentvolume-attach-detach-controller",
    "certificatesigningrequest-signing-controller", "deployment-controller",
    "device-taint-eviction-controller", "disruption-controller", "resourceclaim-controller",
    "statefulset-controller", "daemonset-controller", "deprecated", "endpoints-controller",
    "endpointslice-controller", "endpointslice-mirroring-controller", "ephemeral-volume-controller",
    "garbage-collector-controller", "horizontal-pod-autoscaler-controller", "job-controller",
    "cronjob-controller", "legacy-serviceaccount-token-cleaner-controller",
    "namespace-controller", "node-ipam-controller", "node-lifecycle-controller",
    "persistentvolume-binder-controller", "pod-garbage-collector-controller",
    "replicaset-controller", "replicationcontroller-controller", "resourcequota-controller",
    "serviceaccount-controller", "ttl-after-finished-controller",
    "validatingadmissionpolicy-status-controller", "metrics", "logs", "misc", "global",
)
"""The sections of ``--help``, in display order."""
# fmt: on
