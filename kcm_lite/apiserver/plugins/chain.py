"""The order of the admission plugins, how to enable one, and what they all share.

See: kubernetes ``pkg/kubeapiserver/options/plugins.go``.
"""

from kcm_lite.api.core import Pod
from kcm_lite.api.errors import Cause, Forbidden
from kcm_lite.api.golang import quote
from kcm_lite.api.meta import Object
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import resource_of
from kcm_lite.apiserver.registry import Plugin, Registry, key_of, record
from kcm_lite.apiserver.store import commit

CREATE, WRITE = frozenset({"create"}), frozenset({"create", "update"})
UPDATE = frozenset({"update"})
PODS: frozenset[type[Object]] = frozenset({Pod})

ORDER = (
    # Upstream does the work of these outside admission, before the plugins of the same phase.
    "CRDTerminating",
    "CRDSchema",
    "DisabledFields",
    "StrictEvents",
    "EndpointAddresses",
    "ServiceCIDR",
    "CreateAuthorization",
    # Upstream's plugins.
    "NamespaceLifecycle",
    "LimitRanger",
    "ServiceAccount",
    "TaintNodesByCondition",
    "PodSecurity",
    "Priority",
    "DefaultTolerationSeconds",
    "DefaultStorageClass",
    "StorageObjectInUseProtection",
    "PersistentVolumeClaimResize",
    "RuntimeClass",
    "CertificateApproval",
    "CertificateSigning",
    "MutatingAdmissionPolicy",
    "MutatingAdmissionWebhook",
    "CRDValidation",  # not a plugin upstream, which validates between the two phases
    "ValidatingAdmissionPolicy",
    "ValidatingAdmissionWebhook",
    # These need the object as the mutating plugins left it, or exist only in kcm-lite.
    "RBACEscalation",
    "ServiceAddresses",
    "NodeTTL",
    "ManagedFields",
    "ReplicaSetLimit",
    "CronRunLimit",
    "PodLimit",
    "ResourceQuota",  # last, because it records usage, which a later rejection would not undo
)
"""Every plugin's name. All ``admit`` functions run in this order, and then all ``check``s."""


def enable(reg: Registry, *plugins: Plugin) -> None:
    """Add plugins at their positions in `ORDER`, replacing any others with the same names.

    A user's plugins, whose names are not in the list, keep their order.
    """
    enabled = list(reg.plugins)
    for name in dict.fromkeys(plugin.name for plugin in plugins):
        rest = ORDER[ORDER.index(name) :]
        i = next((i for i, other in enumerate(enabled) if other.name in rest), len(enabled))
        added = [plugin for plugin in plugins if plugin.name == name]
        enabled[i:] = added + [other for other in enabled[i:] if other.name != name]
    reg.plugins = tuple(enabled)
    reg.chains.clear()


def forget_kind(reg: Registry, kind: type[Object]) -> None:
    """Drop the cached chains of a kind that no longer exists, which keep its class alive."""
    reg.chains = {key: chain for key, chain in reg.chains.items() if key[1] is not kind}


def in_order(*plugins: Plugin) -> tuple[Plugin, ...]:
    """Sort built-in plugins by `ORDER`."""
    return tuple(sorted(plugins, key=lambda plugin: ORDER.index(plugin.name)))


def forbidden(obj: Object, why: str, *causes: Cause) -> Forbidden:
    """Return the 403 error for a request that an admission plugin rejects."""
    name = obj.metadata.name or obj.metadata.generate_name or "Unknown"
    message = f"{resource_of(obj).group_resource} {quote(name)} is forbidden: {why}"
    return Forbidden(message, causes=causes)


def write_status(reg: Registry, old: Object, new: Object) -> None:
    """Store the status of a quota or a budget that the server itself charges for a request."""
    namespace, name, kind = old.metadata.namespace, old.metadata.name, type(old)
    stored = commit(reg.store, reg.store.tables[kind], key_of(namespace, name), old, new)
    request = Request(
        verb="update", type=kind, namespace=namespace, subresource="status", agent="kube-apiserver"
    )
    record(reg, request, name, old, stored)
