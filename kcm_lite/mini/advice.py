# Generated from the book's first part by tools/tangle.py; edit it there.
"""Tell users how to run this manager beside the cluster's own."""

from collections.abc import Callable
from logging import LogRecord

from .options import CONTROLLERS, Config

CLUSTERS_LEASE = {"namespace": "kube-system", "name": "kube-controller-manager"}
CLUSTERS_CONTROLLERS = ("replicaset", "deployment", "job")
LEASE_FLAGS = "--leader-elect-resource-namespace and --leader-elect-resource-name"
OWN_LEASE = f""".
A manager for other controllers or another namespace needs its own Lease.
Choose one with {LEASE_FLAGS}."""
RENAME = """If your own controller named {} only observes, give it another name
instead, which avoids this stop."""
TURN_OFF = """Put {} at the front of that manager's
--controllers, and keep its entries (or * if it has none)."""
OTHER_NAMESPACES = """Those controllers then stop in all other namespaces too, including
kube-system, and no other manager may run them for all namespaces."""


def takes_clusters_lease(config: Config) -> bool:
    """Return whether the manager would compete with kube-controller-manager."""
    return config.leader_elect and config.lease == CLUSTERS_LEASE


def advise(config: Config) -> str:
    """Say what to turn off in the cluster's manager, and which Lease to use."""
    shared = [name for name in CLUSTERS_CONTROLLERS if name in config.names]
    builders = [build for build, _ in config.controllers]
    has_namespace = config.namespace not in ("*", None)

    own = [name for name in shared if CONTROLLERS.get(name) not in builders]
    lines = [RENAME.format(name) for name in own]
    if shared:
        lines.append(TURN_OFF.format(",".join(f"-{name}" for name in shared)))
        if has_namespace:
            lines.append(OTHER_NAMESPACES)

    if takes_clusters_lease(config):
        lease = "my-manager" if shared else "-".join(["my-manager", *config.names[:1]])
        flags = f"--leader-elect-resource-name={lease.lower().replace('_', '-')}"
        if has_namespace:
            flags += f" --leader-elect-resource-namespace={config.namespace}"
        lines.append(f"{'Then add' if shared else 'Add'} {flags} to this command.")
    return "\n".join(lines)


def new_remedy_filter(config: Config) -> Callable[[LogRecord], bool]:
    """Return a log filter that keeps every message, and adds a remedy to some."""
    unsaid = [OWN_LEASE]
    has_all = config.namespace == "*"

    def add_remedy(record: LogRecord) -> bool:
        text = record.getMessage()
        if text.startswith("Standing by"):
            record.msg += " {namespace}/{name}".format_map(config.lease)
            record.msg += unsaid.pop() if unsaid else ""
        elif text.startswith("Acquiring the Lease") and "forbidden" in text:
            record.msg += f"; allow that, or move the Lease with {LEASE_FLAGS}"
        elif text.startswith("Watching") and "at the cluster scope" in text and has_all:
            record.msg += "; to use a Role for a namespaced kind, add --namespace=NAME"
        return True

    return add_remedy
