"""Every flag of kube-controller-manager v1.36, declared in groups of settings.

Each setting has a field name, a flag, a default and help text. A group's ``section`` is the heading
under which ``--help`` lists its flags. Settings without a flag are set in code. The groups follow
the order of upstream's ``ApplyTo`` and ``Validate``.

See: chapter *Options to config*, *Declare each setting once*.
"""

from __future__ import annotations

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
    enable_profiling = boolean("profiling", True, "Expose pprof handlers on the debug endpoint")
    enable_contention_profiling = boolean("contention-profiling", False, "Turn on lock contention profiles when profiling is on")

class LeaderMigrationOptions(Group, section="leader-migration"):
    """Options for migrating controllers between controller managers."""
    enabled = boolean("enable-leader-migration", False, "Allow controllers to move between managers under a migration lock")
    controller_migration_config = string("leader-migration-config", "", "Leader migration config file; leave empty to use the built-in config")

class ClientConnectionConfiguration(Group, section="generic"):
    """Settings for the connection to the API server."""
    kubeconfig = string("kubeconfig", "", "Kubeconfig with server and credentials", section="misc")
    accept_content_types = string("", "")
    content_type = string("kube-api-content-type", "application/vnd.kubernetes.protobuf", "Media type of API requests")
    qps = float32("kube-api-qps", 20.0, "Maximum requests per second to the API server")
    burst = int32("kube-api-burst", 30, "Maximum burst of requests to the API server")

class LeaderElectionConfiguration(Group, section="generic"):
    """Leader election settings."""
    leader_elect = boolean("leader-elect", True, "Run controllers only while holding the leader lease")
    lease_duration = duration("leader-elect-lease-duration", 15.0, "How long a lease stays valid without renewal")
    renew_deadline = duration("leader-elect-renew-deadline", 10.0, "How long the leader tries to renew its lease before stepping down")
    retry_period = duration("leader-elect-retry-period", 2.0, "Delay between attempts to acquire or renew the lease")
    resource_lock = string("leader-elect-resource-lock", "leases", "Resource type of the leader election lock")
    resource_name = string("leader-elect-resource-name", "", "Name of the leader election lock")
    resource_namespace = string("leader-elect-resource-namespace", "", "Namespace of the leader election lock")

class GenericControllerManagerConfiguration(Group, section="generic"):
    """Settings common to all controller managers."""
    debugging: DebuggingConfiguration
    client_connection: ClientConnectionConfiguration
    leader_election: LeaderElectionConfiguration
    min_resync_period = duration("min-resync-period", 12 * HOUR, "Minimum informer resync period; the actual period is random, up to twice this value")
    controller_start_interval = duration("controller-start-interval", 0.0, "Pause between starting one controller and the next")
    controllers = strings("controllers", ["*"], "Controllers to run: * enables the defaults, NAME enables one, -NAME disables one")
    leader_migration_enabled = boolean("", False)

class CloudProviderConfiguration(Group, section="generic"):
    """The cloud provider's name and config file."""
    name = string("cloud-provider", "", "Name of the cloud provider; must be empty or external")
    cloud_config_file = string("cloud-config", "", "Path to the cloud provider's config file")

class KubeCloudSharedConfiguration(Group, section="generic"):
    """Settings shared with cloud-controller-manager."""
    cloud_provider: CloudProviderConfiguration
    external_cloud_volume_plugin = string("external-cloud-volume-plugin", "", "In-tree volume plugin to load when the cloud provider is external")
    use_service_account_credentials = boolean("use-service-account-credentials", False, "Give each controller its own service account identity")
    allow_untagged_cloud = boolean("allow-untagged-cloud", False, "Deprecated: accept cloud instances without a cluster tag", hidden=True)
    route_reconciliation_period = duration("route-reconciliation-period", 10.0, "How often provider routes are reconciled")
    node_monitor_period = duration("node-monitor-period", 5.0, "How often node health is evaluated")
    cluster_name = string("cluster-name", "kubernetes", "Prefix that identifies this cluster to the cloud provider")
    cluster_cidr = string("cluster-cidr", "", "Pod address range(s) of the cluster")
    allocate_node_cidrs = boolean("allocate-node-cidrs", False, "Allocate a pod CIDR for each node")
    cidr_allocator_type = string("cidr-allocator-type", "RangeAllocator", "Allocator to use for node CIDRs")
    configure_cloud_routes = boolean("configure-cloud-routes", True, "Create provider routes for node pod ranges")
    node_sync_period = duration("node-sync-period", 0.0, "Deprecated; has no effect", hidden=True)

class AttachDetachControllerConfiguration(Group, section="persistentvolume-attach-detach-controller"):
    """Settings for attaching volumes to nodes and detaching them."""
    disable_attach_detach_reconciler_sync = boolean("disable-attach-detach-reconcile-sync", False, "Disable reconciliation of volume attachments")
    reconciler_sync_loop_period = duration("attach-detach-reconcile-sync-period", MINUTE, "How often volume attachments are reconciled")
    disable_force_detach_on_timeout = boolean("disable-force-detach-on-timeout", False, "Never force-detach volumes after the unmount timeout")

class CSRSigningControllerConfiguration(Group, section="certificatesigningrequest-signing-controller"):
    """Settings for signing CertificateSigningRequests."""
    cluster_signing_cert_file = string("cluster-signing-cert-file", "", "CA certificate for signing all requests")
    cluster_signing_key_file = string("cluster-signing-key-file", "", "CA key for signing all requests")
    kubelet_serving_cert_file = string("cluster-signing-kubelet-serving-cert-file", "", "CA certificate for kubelet serving requests")
    kubelet_serving_key_file = string("cluster-signing-kubelet-serving-key-file", "", "CA key for kubelet serving requests")
    kubelet_client_cert_file = string("cluster-signing-kubelet-client-cert-file", "", "CA certificate for kubelet client requests")
    kubelet_client_key_file = string("cluster-signing-kubelet-client-key-file", "", "CA key for kubelet client requests")
    kube_apiserver_client_cert_file = string("cluster-signing-kube-apiserver-client-cert-file", "", "CA certificate for API server client requests")
    kube_apiserver_client_key_file = string("cluster-signing-kube-apiserver-client-key-file", "", "CA key for API server client requests")
    legacy_unknown_cert_file = string("cluster-signing-legacy-unknown-cert-file", "", "CA certificate for legacy signer requests")
    legacy_unknown_key_file = string("cluster-signing-legacy-unknown-key-file", "", "CA key for legacy signer requests")
    cluster_signing_duration = duration("cluster-signing-duration", 8760 * HOUR, "Maximum lifetime of issued certificates")

class DaemonSetControllerConfiguration(Group, section="daemonset-controller"):
    """Settings for the DaemonSet controller."""
    concurrent_daemon_set_syncs = int32("concurrent-daemonset-syncs", 2, "Number of DaemonSet workers")

class DeploymentControllerConfiguration(Group, section="deployment-controller"):
    """Settings for the Deployment controller."""
    concurrent_deployment_syncs = int32("concurrent-deployment-syncs", 5, "Number of Deployment workers")

class DeviceTaintEvictionControllerConfiguration(Group, section="device-taint-eviction-controller"):
    """Settings for evicting pods that use tainted devices."""
    concurrent_syncs = int32("concurrent-device-taint-eviction-syncs", 8, "Number of device taint eviction workers")

class ResourceClaimControllerConfiguration(Group, section="resourceclaim-controller"):
    """Settings for creating ResourceClaims from templates."""
    concurrent_syncs = int32("concurrent-resourceclaim-syncs", 50, "Number of resource claim workers")

class StatefulSetControllerConfiguration(Group, section="statefulset-controller"):
    """Settings for the StatefulSet controller."""
    concurrent_stateful_set_syncs = int32("concurrent-statefulset-syncs", 5, "Number of StatefulSet workers")

class DeprecatedControllerConfiguration(Group, section="deprecated"):
    """Deprecated settings. There are currently none."""

class EndpointControllerConfiguration(Group, section="endpoints-controller"):
    """Settings for the controller that maintains legacy Endpoints objects."""
    concurrent_endpoint_syncs = int32("concurrent-endpoint-syncs", 5, "Number of Endpoints workers")
    endpoint_updates_batch_period = duration("endpoint-updates-batch-period", 0.0, "How long to batch Endpoints updates")

class EndpointSliceControllerConfiguration(Group, section="endpointslice-controller"):
    """Settings for the EndpointSlice controller."""
    concurrent_service_endpoint_syncs = int32("concurrent-service-endpoint-syncs", 5, "Number of EndpointSlice workers (1-50)")
    max_endpoints_per_slice = int32("max-endpoints-per-slice", 100, "Maximum endpoints per EndpointSlice (1-1000)")
    endpoint_updates_batch_period = duration("endpointslice-updates-batch-period", 0.0, "How long to batch EndpointSlice updates")

class EndpointSliceMirroringControllerConfiguration(Group, section="endpointslice-mirroring-controller"):
    """Settings for mirroring manually managed Endpoints to EndpointSlices."""
    mirroring_concurrent_service_endpoint_syncs = int32("mirroring-concurrent-service-endpoint-syncs", 5, "Number of EndpointSlice mirroring workers (1-50)")
    mirroring_max_endpoints_per_subset = int32("mirroring-max-endpoints-per-subset", 1000, "Maximum endpoints mirrored per subset (1-1000)")
    mirroring_endpoint_updates_batch_period = duration("mirroring-endpointslice-updates-batch-period", 0.0, "How long to batch updates to mirrored EndpointSlices")

class EphemeralVolumeControllerConfiguration(Group, section="ephemeral-volume-controller"):
    """Settings for the ephemeral volume controller."""
    concurrent_ephemeral_volume_syncs = int32("concurrent-ephemeralvolume-syncs", 5, "Number of ephemeral volume workers")

class GarbageCollectorControllerConfiguration(Group, section="garbage-collector-controller"):
    """Settings for the garbage collector, which deletes objects whose owners no longer exist."""
    concurrent_gc_syncs = int32("concurrent-gc-syncs", 20, "Number of garbage collector workers")
    enable_garbage_collector = boolean("enable-garbage-collector", True, "Run the generic garbage collector; must match the API server")
    gc_ignored_resources = components("", [])

class HPAControllerConfiguration(Group, section="horizontal-pod-autoscaler-controller"):
    """Settings for the HorizontalPodAutoscaler (HPA) controller."""
    concurrent_horizontal_pod_autoscaler_syncs = int32("concurrent-horizontal-pod-autoscaler-syncs", 5, "Number of autoscaler workers")
    horizontal_pod_autoscaler_sync_period = duration("horizontal-pod-autoscaler-sync-period", 15.0, "Autoscaler evaluation interval")
    horizontal_pod_autoscaler_downscale_stabilization_window = duration("horizontal-pod-autoscaler-downscale-stabilization", 5 * MINUTE, "Stabilization window for scaling down")
    horizontal_pod_autoscaler_tolerance = Setting(go.FLOAT64, "horizontal-pod-autoscaler-tolerance", 0.1, "Relative deviation from target that causes no scaling")
    horizontal_pod_autoscaler_cpu_initialization_period = duration("horizontal-pod-autoscaler-cpu-initialization-period", 5 * MINUTE, "How long after a pod starts its CPU samples may be ignored")
    horizontal_pod_autoscaler_initial_readiness_delay = duration("horizontal-pod-autoscaler-initial-readiness-delay", 30.0, "How long after a pod starts its readiness changes count as part of startup")

class JobControllerConfiguration(Group, section="job-controller"):
    """Settings for the Job controller."""
    concurrent_job_syncs = int32("concurrent-job-syncs", 5, "Number of Job workers")

class CronJobControllerConfiguration(Group, section="cronjob-controller"):
    """Settings for the CronJob controller."""
    concurrent_cron_job_syncs = int32("concurrent-cron-job-syncs", 5, "Number of CronJob workers")

class LegacySATokenCleanerConfiguration(Group, section="legacy-serviceaccount-token-cleaner-controller"):
    """Settings for cleaning up unused legacy service account tokens."""
    clean_up_period = duration("legacy-service-account-token-clean-up-period", 8760 * HOUR, "Age after which unused old tokens are removed")

class NamespaceControllerConfiguration(Group, section="namespace-controller"):
    """Settings for the namespace controller, which empties terminating namespaces."""
    namespace_sync_period = duration("namespace-sync-period", 5 * MINUTE, "Namespace resync interval")
    concurrent_namespace_syncs = int32("concurrent-namespace-syncs", 10, "Number of namespace workers")

class NodeIPAMControllerConfiguration(Group, section="node-ipam-controller"):
    """Settings for allocating pod CIDRs to nodes."""
    service_cidr = string("service-cluster-ip-range", "", "Service CIDRs, which are excluded from node CIDR allocation")
    secondary_service_cidr = string("", "")
    node_cidr_mask_size = int32("node-cidr-mask-size", 0, "Pod CIDR prefix length per node in a single-stack cluster")
    node_cidr_mask_size_ipv4 = int32("node-cidr-mask-size-ipv4", 0, "IPv4 prefix length per node")
    node_cidr_mask_size_ipv6 = int32("node-cidr-mask-size-ipv6", 0, "IPv6 prefix length per node")

class NodeLifecycleControllerConfiguration(Group, section="node-lifecycle-controller"):
    """Settings for detecting unhealthy nodes and evicting their pods."""
    node_startup_grace_period = duration("node-startup-grace-period", MINUTE, "How long to wait for a new node's first heartbeat before marking it unhealthy")
    node_monitor_grace_period = duration("node-monitor-grace-period", 50.0, "How long a node can miss heartbeats before it is marked unhealthy")
    node_eviction_rate = float32("node-eviction-rate", 0.1, "Nodes per second to evict pods from in a healthy zone")
    secondary_node_eviction_rate = float32("secondary-node-eviction-rate", 0.01, "Nodes per second to evict pods from in a large, partly unhealthy zone")
    large_cluster_size_threshold = int32("large-cluster-size-threshold", 50, "Node count above which a zone counts as large for eviction")
    unhealthy_zone_threshold = float32("unhealthy-zone-threshold", 0.55, "Fraction of unready nodes (at least 3) that makes a zone unhealthy")

class PersistentVolumeBinderControllerConfiguration(Group, section="persistentvolume-binder-controller"):
    """Settings for binding PersistentVolumeClaims to PersistentVolumes."""
    pv_claim_binder_sync_period = duration("pvclaimbinder-sync-period", 15.0, "Volume binder resync interval")
    pod_template_file_path_nfs = string("pv-recycler-pod-template-filepath-nfs", "", "Pod template file for the NFS recycler")
    minimum_timeout_nfs = int32("pv-recycler-minimum-timeout-nfs", 300, "Minimum NFS recycler timeout in seconds")
    increment_timeout_nfs = int32("pv-recycler-increment-timeout-nfs", 30, "Seconds per GiB to add to the NFS recycler's timeout")
    pod_template_file_path_host_path = string("pv-recycler-pod-template-filepath-hostpath", "", "Pod template file for the hostPath recycler")
    minimum_timeout_host_path = int32("pv-recycler-minimum-timeout-hostpath", 60, "Minimum hostPath recycler timeout in seconds")
    increment_timeout_host_path = int32("pv-recycler-timeout-increment-hostpath", 30, "Seconds per GiB to add to the hostPath recycler's timeout")
    enable_host_path_provisioning = boolean("enable-hostpath-provisioner", False, "Provision hostPath volumes, for test clusters")
    enable_dynamic_provisioning = boolean("enable-dynamic-provisioning", True, "Provision volumes where supported")
    flex_volume_plugin_dir = string("flex-volume-plugin-dir", "/usr/libexec/kubernetes/kubelet-plugins/volume/exec/", "Directory that contains FlexVolume plugins")

class PodGCControllerConfiguration(Group, section="pod-garbage-collector-controller"):
    """Settings for the pod garbage collector."""
    terminated_pod_gc_threshold = int32("terminated-pod-gc-threshold", 12_500, "Number of terminated pods to keep; 0 or less disables their garbage collection")

class ReplicaSetControllerConfiguration(Group, section="replicaset-controller"):
    """Settings for the ReplicaSet controller."""
    concurrent_rs_syncs = int32("concurrent-replicaset-syncs", 5, "Number of ReplicaSet workers")

class ReplicationControllerConfiguration(Group, section="replicationcontroller-controller"):
    """Settings for syncing ReplicationControllers."""
    concurrent_rc_syncs = int32("concurrent_rc_syncs", 5, "Number of replication controller workers")

class ResourceQuotaControllerConfiguration(Group, section="resourcequota-controller"):
    """Settings for the ResourceQuota controller."""
    resource_quota_sync_period = duration("resource-quota-sync-period", 5 * MINUTE, "Quota usage resync interval")
    concurrent_resource_quota_syncs = int32("concurrent-resource-quota-syncs", 5, "Number of quota workers")

class SAControllerConfiguration(Group, section="serviceaccount-controller"):
    """Settings for the service account controller and the token controller, which needs a key."""
    service_account_key_file = string("service-account-private-key-file", "", "Key that signs service account tokens")
    concurrent_sa_token_syncs = int32("concurrent-serviceaccount-token-syncs", 5, "Number of token workers")
    root_ca_file = string("root-ca-file", "", "CA bundle to include in token Secrets and publish in every namespace")

class ServiceControllerConfiguration(Group, section="service-lb-controller"):
    """Settings for the controller that manages cloud load balancers."""
    concurrent_service_syncs = int32("concurrent-service-syncs", 1, "Number of load balancer service workers")

class TTLAfterFinishedControllerConfiguration(Group, section="ttl-after-finished-controller"):
    """Settings for deleting finished Jobs after their TTL expires."""
    concurrent_ttl_syncs = int32("concurrent-ttl-after-finished-syncs", 5, "Number of finished-job TTL workers")

class ValidatingAdmissionPolicyStatusControllerConfiguration(Group, section="validatingadmissionpolicy-status-controller"):
    """Settings for type-checking ValidatingAdmissionPolicies."""
    concurrent_policy_syncs = int32("concurrent-validating-admission-policy-status-syncs", 5, "Number of admission policy status workers")

class KubeControllerManagerConfiguration(Group):
    """The component config: all the settings that controllers read, in ``apply_to`` order."""
    generic: GenericControllerManagerConfiguration
    kube_cloud_shared: KubeCloudSharedConfiguration
    attach_detach_controller: AttachDetachControllerConfiguration
    csr_signing_controller: CSRSigningControllerConfiguration
    daemon_set_controller: DaemonSetControllerConfiguration
    deployment_controller: DeploymentControllerConfiguration
    device_taint_eviction_controller: DeviceTaintEvictionControllerConfiguration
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
    bind_address = Setting(go.ADDRESS, "bind-address", "0.0.0.0", "Address to serve HTTPS on")
    bind_port = integer("secure-port", 443, "HTTPS port; 0 disables the server")
    disable_http2_serving = boolean("disable-http2-serving", False, "Serve HTTP/1.1 only")
    cert_directory = string("cert-dir", "apiserver.local.config/certificates", "Directory for generated serving certificates")
    pair_name = string("", "apiserver")
    cert_file = string("tls-cert-file", "", "Serving certificate")
    key_file = string("tls-private-key-file", "", "Key of the serving certificate")
    cipher_suites = strings("tls-cipher-suites", [], "Allowed TLS 1.2 cipher suites")
    curve_preferences = Setting(go.INT32S, "tls-curve-preferences", [], "Key exchange curves, in order of preference")
    min_tls_version = string("tls-min-version", "", "Oldest accepted TLS version")
    sni_cert_keys = Setting(go.CERTIFICATES, "tls-sni-cert-key", [], "Extra certificate/key pairs chosen by server name")
    http2_max_streams_per_connection = integer("http2-max-streams-per-connection", 0, "Stream limit per HTTP/2 connection; 0 = library default")
    permit_port_sharing = boolean("permit-port-sharing", False, "Set SO_REUSEPORT on the listener")
    permit_address_sharing = boolean("permit-address-sharing", False, "Set SO_REUSEADDR on the listener")

class DelegatingAuthenticationOptions(Group, section="authentication"):
    """Options for authenticating requests to the HTTPS server."""
    remote_kubeconfig_file = string("authentication-kubeconfig", "", "Kubeconfig used for token reviews")
    remote_kubeconfig_file_optional = boolean("", False)
    cache_ttl = duration("authentication-token-webhook-cache-ttl", 10.0, "How long to cache token reviews")
    client_ca = string("client-ca-file", "", "CA that authenticates client certificates")
    username_headers = strings("requestheader-username-headers", ["x-remote-user"], "Headers that carry the user name")
    uid_headers = strings("requestheader-uid-headers", [], "Headers that carry the user uid")
    group_headers = strings("requestheader-group-headers", ["x-remote-group"], "Headers that carry groups")
    extra_header_prefixes = strings("requestheader-extra-headers-prefix", ["x-remote-extra-"], "Header prefixes that carry extra user data")
    request_header_ca = string("requestheader-client-ca-file", "", "CA of the front proxy certificate")
    allowed_names = strings("requestheader-allowed-names", [], "Allowed common names of the front proxy")
    skip_in_cluster_lookup = boolean("authentication-skip-lookup", False, "Do not read missing authentication settings from the cluster")
    tolerate_in_cluster_lookup_failure = boolean("authentication-tolerate-lookup-failure", False, "Start even if authentication settings cannot be read")

class DelegatingAuthorizationOptions(Group, section="authorization"):
    """Options for authorizing requests to the HTTPS server."""
    remote_kubeconfig_file = string("authorization-kubeconfig", "", "Kubeconfig used for access reviews")
    remote_kubeconfig_file_optional = boolean("", False)
    allow_cache_ttl = duration("authorization-webhook-cache-authorized-ttl", 10.0, "How long to cache decisions that allow access")
    deny_cache_ttl = duration("authorization-webhook-cache-unauthorized-ttl", 10.0, "How long to cache decisions that deny access")
    always_allow_paths = strings("authorization-always-allow-paths", ["/healthz", "/readyz", "/livez"], "HTTP paths that require no authorization")

class MetricsOptions(Group, section="metrics"):
    """Options for the ``/metrics`` endpoint."""
    show_hidden_metrics_for_version = string("show-hidden-metrics-for-version", "", "Show metrics hidden since the previous minor release")
    disabled_metrics = strings("disabled-metrics", [], "Metrics to disable")
    allow_list_mapping = Setting(go.PAIRS, "allow-metric-labels", {}, "Allowed label values per metric")
    allow_list_mapping_manifest = string("allow-metric-labels-manifest", "", "File that lists the allowed label values per metric")

class LoggingOptions(Group, section="logs"):
    """Options for log verbosity and format."""
    format = string("logging-format", "text", "Log format: text or json")
    flush_frequency = duration("log-flush-frequency", 5.0, "Maximum time between log flushes")
    verbosity = Setting(go.LEVEL, "v", 0, "Log verbosity", short="v")
    vmodule = Setting(go.VMODULE, "vmodule", {}, "Per-file verbosity")
    split_stream = boolean("log-text-split-stream", False, "Write errors to stderr and info messages to stdout")
    info_buffer_size = Setting(go.QUANTITY, "log-text-info-buffer-size", Quantity(0), "Buffer size for info messages when log streams are split")

class ComponentGlobalsOptions(Group, section="generic"):
    """Options for version emulation and feature gates."""
    emulated_version = strings("emulated-version", [], "Kubernetes version whose APIs and features to emulate")
    min_compatibility_version = strings("min-compatibility-version", [], "Oldest control plane version to stay compatible with")
    feature_gates = components("feature-gates", [], "Feature gates to enable or disable")

class GlobalFlags(Group, section="global"):
    """Flags common to all commands."""
    help = boolean("help", False, "Show help", short="h")
    version = Setting(go.VERSION, "version", "false", "Print version and exit (true, raw, or vX.Y.Z)")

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
    master = string("master", "", "API server address, overrides kubeconfig", section="misc")
    controller_shutdown_timeout = duration("controller-shutdown-timeout", 10.0, "How long to wait for controllers at exit", section="generic")

class InsecureServingOptions(Group, section="insecure serving"):
    """Options for the unauthenticated HTTP server.

    They were removed in 1.24; before that, enabling the server was already an error.
    """
    bind_port = integer("port", 0, "The port to serve on; 1.22 accepts only 0")

SECTIONS = (
    "debugging", "leader-migration", "generic", "service-lb-controller", "secure serving",
    "authentication", "authorization", "persistentvolume-attach-detach-controller",
    "certificatesigningrequest-signing-controller", "deployment-controller",
    "device-taint-eviction-controller", "resourceclaim-controller", "statefulset-controller",
    "daemonset-controller", "deprecated", "endpoints-controller", "endpointslice-controller",
    "endpointslice-mirroring-controller", "ephemeral-volume-controller",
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
