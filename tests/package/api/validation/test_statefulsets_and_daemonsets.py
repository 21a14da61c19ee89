"""What an API server refuses of StatefulSets, DaemonSets and claims, beyond the recorded cases."""

from typing import Any

import pytest

from kcm_lite import Cluster
from kcm_lite.api.codec.serial import decode, encode
from kcm_lite.api.core import PersistentVolumeClaim
from kcm_lite.api.kinds.strategy import STRATEGIES
from kcm_lite.api.meta import replace
from kcm_lite.api.validation.field import text_of
from kcm_lite.sim.input.check import BadInput
from tests.support.manifests import daemon_set

CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}


def manifest(kind: str, spec: dict[str, Any], **meta: Any) -> dict[str, Any]:
    version = "v1" if kind == "PersistentVolumeClaim" else "apps/v1"
    meta = {"name": "x", "namespace": "ns", "resourceVersion": "1"} | meta
    return {"apiVersion": version, "kind": kind, "metadata": meta, "spec": spec}


def workload(**spec: Any) -> dict[str, Any]:
    mounts = [{"name": "data", "mountPath": "/data"}]
    container = {"name": "c", "image": "i", "volumeMounts": mounts}
    template = {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [container]}}
    return {"selector": {"matchLabels": {"app": "a"}}, "template": template} | spec


def made(raw: dict[str, Any]) -> Any:
    obj = decode(raw)
    strategy = STRATEGIES[type(obj)]
    return strategy.prepare_for_create(strategy.default(obj))


def wrong(raw: dict[str, Any]) -> list[str]:
    obj = made(raw)
    return [text_of(cause) for cause in STRATEGIES[type(obj)].validate(obj)]


def wrong_update(old: Any, new: Any) -> list[str]:
    strategy = STRATEGIES[type(old)]
    new = strategy.prepare_for_update(strategy.default(new), old)
    return [text_of(cause) for cause in strategy.validate_update(new, old)]


def test_the_claims_of_a_stateful_set_are_volumes() -> None:
    (text,) = wrong(manifest("StatefulSet", workload()))
    assert text.endswith('.volumeMounts[0].name: Not found: "data"')
    templates = [{"metadata": {"name": "data"}, "spec": CLAIM}]
    good = manifest("StatefulSet", workload(volumeClaimTemplates=templates))
    assert not wrong(good)
    (claim,) = encode(made(good))["spec"]["volumeClaimTemplates"]
    assert claim == {
        "apiVersion": "v1",
        "kind": "PersistentVolumeClaim",
        "metadata": {"name": "data"},
        "spec": CLAIM | {"volumeMode": "Filesystem"},
        "status": {"phase": "Pending"},
    }


def test_a_claim_template_is_checked_as_a_claim() -> None:
    bad = workload(volumeClaimTemplates=[{"metadata": {"name": "data"}}])
    assert wrong(manifest("StatefulSet", bad)) == [
        "spec.volumeClaimTemplates[0].spec.accessModes: Required value: "
        "at least 1 access mode is required",
        "spec.volumeClaimTemplates[0].spec.resources[storage]: Required value",
    ]


@pytest.mark.parametrize(
    ("spec", "text"),
    [
        ({"accessModes": []}, "spec.accessModes: Required value"),
        ({"accessModes": ["Mine"]}, 'spec.accessModes: Unsupported value: "Mine"'),
        (
            {"accessModes": ["ReadWriteOncePod", "ReadOnlyMany"]},
            "spec.accessModes: Forbidden: may not use ReadWriteOncePod with other access modes",
        ),
        (
            {"resources": {"requests": {"storage": "0"}}},
            'spec.resources[storage]: Invalid value: "0": must be greater than zero',
        ),
        ({"volumeMode": "Tape"}, 'spec.volumeMode: Unsupported value: "Tape"'),
        ({"storageClassName": "No!"}, 'spec.storageClassName: Invalid value: "No!"'),
    ],
)
def test_a_claim_that_asks_for_nonsense(spec: dict[str, Any], text: str) -> None:
    (found,) = wrong(manifest("PersistentVolumeClaim", CLAIM | spec))
    assert found.startswith(text)


def test_a_claim_only_grows_and_only_when_it_is_bound() -> None:
    def sized(size: str) -> Any:
        return made(
            manifest(
                "PersistentVolumeClaim", CLAIM | {"resources": {"requests": {"storage": size}}}
            )
        )

    def bound(claim: Any) -> Any:
        status = replace(claim.status, phase="Bound", capacity={"storage": "1Gi"})
        return replace(claim, status=status)

    small = sized("1Gi")
    assert isinstance(small, PersistentVolumeClaim) and small.status.phase == "Pending"
    (text,) = wrong_update(small, sized("2Gi"))
    assert text.startswith("spec: Forbidden: spec is immutable after creation")
    assert not wrong_update(bound(small), sized("2Gi"))
    (text,) = wrong_update(bound(small), sized("500Mi"))
    assert text.endswith("field can not be less than status.capacity")


def test_an_old_mistake_in_a_template_does_not_stop_an_update() -> None:
    old = made(manifest("StatefulSet", workload()))  # mounts what is not there
    new = replace(old, spec=replace(old.spec, replicas=5))
    assert not wrong_update(old, new)


def test_the_server_counts_the_templates_of_a_daemon_set() -> None:
    raw = workload()
    raw["template"]["spec"]["containers"][0].pop("volumeMounts")
    name = "deprecated.daemonset.template.generation"
    old = made(manifest("DaemonSet", raw, annotations={name: "-3"}))
    assert old.metadata.annotations == {name: "1"}
    strategy = STRATEGIES[type(old)]
    pod = old.spec.template.spec
    template = replace(old.spec.template, spec=replace(pod, hostname="h"))
    forged = replace(old.metadata, annotations={name: "77"})
    changed = replace(old, metadata=forged, spec=replace(old.spec, template=template))
    new = strategy.prepare_for_update(changed, old)
    assert (new.metadata.annotations[name], new.metadata.generation) == ("2", 2)
    waits = replace(new, spec=replace(new.spec, min_ready_seconds=3))
    later = strategy.prepare_for_update(waits, new)
    assert (later.metadata.annotations[name], later.metadata.generation) == ("2", 3)
    (text,) = wrong(manifest("DaemonSet", raw, annotations={name: "many"}))
    assert text == f'metadata.annotations[{name}]: Invalid value: "many": must be a number'


def test_a_daemon_set_can_surge_only_with_a_max_unavailable_of_zero():
    agent = daemon_set(updateStrategy={"rollingUpdate": {"maxSurge": 1}})
    with Cluster(controllers=[]) as cluster, pytest.raises(BadInput, match="maxUnavailable"):
        cluster.apply(agent)
