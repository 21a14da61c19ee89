"""The roles and bindings that every cluster has. ``tools/default_roles.py`` records them."""

import json
import random
from importlib.resources import files

from kcm_lite.api.kinds.catalog import CURRENT_RELEASE, Release
from kcm_lite.api.meta import ObjectMeta, OpenObject
from kcm_lite.api.names import new_uid
from kcm_lite.apiserver.auth.rbac import KINDS
from kcm_lite.apiserver.registry import key_of
from kcm_lite.apiserver.server import APIServer
from kcm_lite.apiserver.store import commit

LABELS = {"kubernetes.io/bootstrapping": "rbac-defaults"}
ANNOTATIONS = {"rbac.authorization.kubernetes.io/autoupdate": "true"}
RULES_SINCE_1_37 = {
    "node-controller": ("coordination.k8s.io", "leases", ["get", "list", "watch"]),
    "pvc-protection-controller": ("", "persistentvolumeclaims/status", ["update"]),
}
"""What the controllers of v1.37 need in addition to the recorded roles."""


def create_default_roles(server: APIServer, release: Release = CURRENT_RELEASE) -> None:
    """Store the default roles and bindings of a Kubernetes release.

    They are known to be valid, so they skip admission and validation, which would slow startup.
    """
    recorded = json.loads(files(__spec__.parent).joinpath("default_roles.json").read_bytes())
    for name, (group, target, verbs) in RULES_SINCE_1_37.items() if release >= (1, 37) else ():
        rule = {"apiGroups": [group], "resources": [target], "verbs": verbs}
        recorded[f"ClusterRole//system:controller:{name}"]["rules"].append(rule)
    now, rng = server.registry.clock.timestamp(), random.Random("default roles")
    for reference, fields in recorded.items():
        kind, namespace, name = reference.split("/")
        resource = KINDS[kind]
        assert issubclass(resource.type, OpenObject)
        meta = ObjectMeta(
            name=name,
            namespace=namespace,
            uid=new_uid(rng),
            creation_timestamp=now,
            labels=LABELS | fields.pop("labels", {}),
            annotations=ANNOTATIONS,
        )
        table, obj = server.store.tables[resource.type], resource.type(metadata=meta, extra=fields)
        commit(server.store, table, key_of(namespace, name), None, obj)
    for resource in KINDS.values():
        server.kinds.add(resource)
