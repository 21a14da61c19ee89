"""Ensure that every active namespace has a ConfigMap with the cluster's root CA certificate.

The kubelet mounts the ConfigMap in each pod's service account token volume, so containers cannot
start without it. See: upstream ``pkg/controller/certificates/rootcacertpublisher``.
"""

from dataclasses import dataclass
from functools import partial

from kcm_lite.api.core import ConfigMap, Namespace
from kcm_lite.api.errors import Forbidden, NotFound
from kcm_lite.api.meta import ObjectMeta, replace
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import Cache
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Idle, Run
from kcm_lite.reconcile.podcontrol import is_namespace_terminating

AGENT, QUEUE = "root-ca-cert-publisher", "root_ca_cert_publisher"
NAME, KEY = "kube-root-ca.crt", "ca.crt"
ANNOTATION = "kubernetes.io/description"
DESCRIPTION = (
    "Contains a CA bundle that can be used to verify the kube-apiserver when using internal "
    "endpoints such as the internal service IP or kubernetes.default.svc. "
    "No other usage is guaranteed across distributions of Kubernetes clusters."
)
"""The description annotation that upstream uses."""


@dataclass(frozen=True, slots=True, eq=False)
class RootCAPublisher:
    """The controller's state, passed as the first argument to its functions.

    Attributes:
        certificate: The PEM-encoded certificate to publish.
    """

    client: Client
    namespaces: Cache[Namespace]
    config_maps: Cache[ConfigMap]
    certificate: str


async def sync_namespace(publisher: RootCAPublisher, name: str) -> None:
    """Create or repair the root CA ConfigMap in a namespace.

    Raises:
        StatusError: The API server rejected the write.
    """
    namespace = publisher.namespaces.indexer.get(name)
    if namespace is None or namespace.status.phase != "Active":
        return
    old, data = publisher.config_maps.indexer.get(f"{name}/{NAME}"), {KEY: publisher.certificate}
    if old is None:
        meta = ObjectMeta(name=NAME, namespace=name, annotations={ANNOTATION: DESCRIPTION})
        try:
            await publisher.client.create(ConfigMap(metadata=meta, data=data))
        except NotFound:  # the namespace was deleted
            return
        except Forbidden as error:
            if not is_namespace_terminating(error):
                raise
    elif old.data != data or not old.metadata.annotations.get(ANNOTATION):
        annotations = {**old.metadata.annotations, ANNOTATION: DESCRIPTION}
        meta = replace(old.metadata, annotations=annotations)
        await publisher.client.update(replace(old, metadata=meta, data=data))


def build(context: ControllerContext) -> Run:
    """Build the publisher, if there is a certificate to publish."""
    certificate = context.root_ca().decode("utf-8", "replace")
    if not certificate:
        return Idle("disabled because there is no root certificate")
    loop = ControlLoop(context, AGENT, queue=QUEUE)
    namespaces = loop.reconciles(Namespace, on=("add", "update"))
    config_maps = loop.watches(
        ConfigMap,
        lambda cm: cm.metadata.namespace if cm.metadata.name == NAME else None,
        on=("update", "delete"),
    )
    publisher = RootCAPublisher(loop.client, namespaces, config_maps, certificate)
    loop.add_workers(partial(sync_namespace, publisher))
    return loop.run
