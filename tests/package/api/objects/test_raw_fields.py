"""The classes and fields with which an operator builds its children."""

import copy
import pickle
from typing import ClassVar

from kcm_lite import Cluster
from kcm_lite.api import (
    ConfigMap,
    Container,
    Ingress,
    NetworkPolicy,
    Object,
    ObjectMeta,
    Pod,
    PodSpec,
    Role,
    RoleBinding,
    Secret,
    decode,
    register,
    replace,
    to_wire,
    unregister,
)
from kcm_lite.reconcile import new_controller_ref
from tests.support.manifests import bound_pod, secret

ENV = [{"name": "A", "value": "1"}]
META = ObjectMeta(name="a")


def test_a_field_is_the_same_as_its_entry_in_extra():
    raw = {"command": ["a"], "args": ["b"], "env": ENV, "envFrom": [{"secretRef": {"name": "a"}}]}
    container = Container(name="a", command=("a",), args=["b"], env=ENV, env_from=raw["envFrom"])
    assert container == Container(name="a", extra=raw)
    assert to_wire(container) == {"name": "a", **raw}
    assert decode(bound_pod(containers=[to_wire(container)])).spec.containers == (container,)
    assert (container.env, container.volume_mounts) == (ENV, None)
    assert copy.deepcopy(container) == pickle.loads(pickle.dumps(container)) == container


def test_replace_changes_or_removes_a_field():
    container = Container(env=ENV, args=["a"])
    assert replace(container, args=["b"]).extra == {"env": ENV, "args": ["b"]}
    assert replace(container, env=None) == replace(container, env=[]) == Container(args=["a"])
    assert replace(container, extra={"args": ["c"]}).args == ["c"]
    assert container.extra == {"env": ENV, "args": ["a"]}


def test_the_kubelet_sees_the_fields():
    cluster = Cluster(controllers=[])
    spec = PodSpec(containers=(Container(name="a", image="a", command=["false"]),))
    cluster.create(Pod(metadata=META, spec=replace(spec, restart_policy="Never")))
    cluster.run_for(30)
    assert cluster.object("pod/a").status.phase == "Failed"


def test_children_are_stored_and_garbage_collected():
    cluster = Cluster(controllers=["garbage-collector"])
    owner = cluster.create(ConfigMap(metadata=META))
    meta = replace(META, owner_references=(new_controller_ref(owner),))
    backend = {"service": {"name": "a", "port": {"number": 80}}}
    children = [
        Secret(metadata=meta, string_data={"password": "hunter2"}),
        Ingress(metadata=meta, spec={"defaultBackend": backend}),
        NetworkPolicy(metadata=meta, spec={"podSelector": {}}),
        Role(metadata=meta, rules=[{"apiGroups": [""], "resources": ["pods"], "verbs": ["get"]}]),
        RoleBinding(metadata=meta, role_ref={"kind": "Role", "name": "a"}),
    ]
    for child in children:
        assert cluster.create(child) == cluster.object(f"{child.KIND}/a")
    stored = cluster.object("secret/a")
    assert (stored.data, stored.type) == ({"password": "aHVudGVyMg=="}, "Opaque")
    cluster.server.update(replace(stored, string_data={"password": "hunter3"}))
    assert "aHVudGVy" not in (timeline := str(cluster.timeline())) and "hunter" not in timeline
    cluster.patch("ingress/a", {"spec": {"ingressClassName": "b"}})
    status = {"loadBalancer": {"ingress": [{"ip": "192.0.2.1"}]}}
    ingress = cluster.object("ingress/a")
    written = cluster.server.update(replace(ingress, status=status, spec={}), subresource="status")
    assert (written.spec, written.status, written.metadata.generation) == (ingress.spec, status, 2)
    cluster.delete("configmap/a")
    cluster.run_for(60)
    assert not any(cluster.objects(type(child)) for child in children)


def test_a_program_can_still_register_its_own_secret_class():
    class Secret(Object, frozen=True, kw_only=True):
        API_VERSION: ClassVar[str] = "v1"
        string_data: dict[str, str] = {}  # noqa: RUF012

    register(Secret, "secrets")
    try:
        assert Cluster(controllers=[]).apply(secret(a="b"))[0].string_data == {"a": "b"}
    finally:
        unregister(Secret)


def test_a_subclass_can_still_declare_its_own_env_field():
    class Typed(Container, frozen=True, kw_only=True):
        env: tuple[dict[str, str], ...] = ()

    assert Typed().env == ()
    container = Typed(env=tuple(ENV), args=["a"])
    assert (container.env, container.extra) == (tuple(ENV), {"args": ["a"]})
    assert to_wire(container) == {"name": "", "env": ENV, "args": ["a"]}
