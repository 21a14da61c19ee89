"""Limitations listed in book/reference/deviations.md. If you remove one, update that page too."""

from typing import ClassVar

import pytest

from kcm_lite.api.core import ConfigMap, Event, Node, Pod
from kcm_lite.api.errors import Invalid
from kcm_lite.api.meta import Object
from kcm_lite.api.scheme import register, unregister
from kcm_lite.sim.cluster import Cluster
from kcm_lite.trace import ApiWrite
from tests.support.manifests import replica_set

pytestmark = pytest.mark.slow

WIDGET_CRD = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Widget, plural: widgets}
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          size: {type: integer, maximum: 5}
"""


class Widget(Object, frozen=True, kw_only=True):
    API_VERSION: ClassVar[str] = "example.com/v1"

    size: int = 0


def test_new_nodes_are_not_tainted() -> None:
    cluster = Cluster(nodes=0, controllers=[])
    cluster.apply({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "new"}})
    (node,) = cluster.objects(Node)
    assert not node.spec.taints


def test_a_force_deleted_pod_is_never_counted_as_terminating() -> None:
    cluster = Cluster()
    cluster.apply(replica_set(1))
    cluster.run_for(5)
    cluster.delete(f"pod/{cluster.objects(Pod)[0].metadata.name}", grace_period_seconds=0)
    cluster.run_for(5)
    writes = [w for w in cluster.trace.of(ApiWrite, resource="replicasets") if w.t > 5]
    assert writes and not any(w.new.status.terminating_replicas for w in writes)


def test_events_do_not_expire() -> None:
    cluster = Cluster()
    cluster.apply(replica_set(1))
    cluster.run_for(10)
    events = cluster.objects(Event)
    cluster.run_for(2 * 3600)
    assert events and cluster.objects(Event) == events


def test_the_crd_schema_applies_to_a_registered_class() -> None:
    register(Widget, "widgets")
    try:
        cluster = Cluster(controllers=[])
        cluster.apply(WIDGET_CRD)
        with pytest.raises(Invalid, match="less than or equal to 5"):
            cluster.apply("apiVersion: example.com/v1\nkind: Widget\nmetadata: {name: w}\nsize: 99")
    finally:
        unregister(Widget)


def test_apply_accepts_generate_name() -> None:
    cluster = Cluster(controllers=[])
    for _ in range(2):
        cluster.apply({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"generateName": "c-"}})
    assert len(cluster.objects(ConfigMap)) == 2
