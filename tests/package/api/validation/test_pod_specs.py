"""What the API server refuses of volumes, mounts, variables and probes."""

from typing import Any

import pytest

from kcm_lite.api.codec.serial import DecodeError, decode
from kcm_lite.api.core import Container, Pod, PodSpec
from kcm_lite.api.kinds.strategy import STRATEGIES
from kcm_lite.api.meta import ObjectMeta
from kcm_lite.api.validation.builtin.untyped import validate_stored
from tests.support.library import cluster_after
from tests.support.manifests import pod_with


def problems(container: dict[str, Any], **spec: Any) -> list[str]:
    """What is wrong with a pod of one container."""
    raw = {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "p", "namespace": "ns"},
        "spec": {"containers": [{"name": "c", "image": "i"} | container]} | spec,
    }
    strategy = STRATEGIES[Pod]
    return [
        f"{cause.field}: {cause.message}".removeprefix("spec.").removeprefix("containers[0].")
        for cause in strategy.validate(strategy.default(decode(raw)))
    ]


VOLUMES = [{"name": "data"}, {"name": "disk", "persistentVolumeClaim": {"claimName": "c"}}]


def mounts(*mounts: dict[str, Any]) -> dict[str, Any]:
    return {"volumeMounts": [{"name": "data", "mountPath": "/d"} | mount for mount in mounts]}


@pytest.mark.parametrize(
    ("container", "wanted"),
    [
        (mounts({}), []),
        (mounts({"name": "certs"}), ['volumeMounts[0].name: Not found: "certs"']),
        (mounts({}, {}), ['volumeMounts[1].mountPath: Invalid value: "/d": must be unique']),
        (
            mounts({"subPath": "/x"}),
            ['volumeMounts.subPath: Invalid value: "/x": must be a relative path'],
        ),
        (
            mounts({"mountPropagation": "Bidirectional"}),
            [
                "volumeMounts.mountPropagation: Forbidden: Bidirectional mount propagation is "
                "available only to privileged containers"
            ],
        ),
        (
            mounts({"mountPropagation": "Bidirectional"})
            | {"securityContext": {"privileged": True}},
            [],
        ),
        ({"volumeDevices": [{"name": "disk", "devicePath": "/dev/x"}]}, []),
        (
            {"volumeDevices": [{"name": "data", "devicePath": "/dev/x"}]},
            [
                'volumeDevices[0].name: Invalid value: "data": can only use volume source type of '
                "PersistentVolumeClaim or Ephemeral for block mode"
            ],
        ),
    ],
)
def test_mounts_need_their_volume(container: dict[str, Any], wanted: list[str]) -> None:
    assert problems(container, volumes=VOLUMES) == wanted


@pytest.mark.parametrize(
    ("volume", "wanted"),
    [
        ({"name": "a"}, []),
        ({"name": "a", "secret": {}}, ["volumes[0].secret.secretName: Required value"]),
        (
            {"name": "a", "emptyDir": {}, "configMap": {"name": "m"}},
            ["volumes[0].configMap: Forbidden: may not specify more than 1 volume type"],
        ),
        (
            {"name": "a", "configMap": {"name": "m", "items": [{"key": "k", "path": "../k"}]}},
            ["volumes[0].configMap.items[0].path: Invalid value: \"../k\": must not contain '..'"],
        ),
        (
            {"name": "a", "hostPath": {"path": "/x", "type": "Folder"}},
            [
                'volumes[0].hostPath.type: Unsupported value: "Folder": supported values: "", '
                '"BlockDevice", "CharDevice", "Directory", "DirectoryOrCreate", "File", '
                '"FileOrCreate", "Socket"'
            ],
        ),
        (
            {"name": "a", "secret": {"secretName": "s", "defaultMode": 644}},
            [
                "volumes[0].secret.defaultMode: Invalid value: 644: must be a number between 0 "
                "and 0777 (octal), both inclusive"
            ],
        ),
    ],
)
def test_volumes_have_one_source(volume: dict[str, Any], wanted: list[str]) -> None:
    assert problems({}, volumes=[volume]) == wanted


@pytest.mark.parametrize(
    ("variable", "wanted"),
    [
        ({"name": "A", "value": "1"}, []),
        ({"name": "A", "valueFrom": {"fieldRef": {"fieldPath": "metadata.labels['app']"}}}, []),
        (
            {"name": "A", "valueFrom": {"fieldRef": {"fieldPath": "spec.nodename"}}},
            [
                'env[0].valueFrom.fieldRef.fieldPath: Invalid value: "spec.nodename": error '
                "converting fieldPath: field label not supported: spec.nodename"
            ],
        ),
        (
            {"name": "A", "value": "1", "valueFrom": {"secretKeyRef": {"name": "s", "key": "k"}}},
            ['env[0].valueFrom: Invalid value: "": may not be specified when `value` is not empty'],
        ),
        (
            {"name": "A", "valueFrom": {"configMapKeyRef": {"name": "s"}}},
            ["env[0].valueFrom.configMapKeyRef.key: Required value"],
        ),
        (
            {"name": "A", "valueFrom": {}},
            [
                'env[0].valueFrom: Invalid value: "": must specify one of: `fieldRef`, '
                "`resourceFieldRef`, `configMapKeyRef`, `secretKeyRef` or `fileKeyRef`"
            ],
        ),
    ],
)
def test_variables(variable: dict[str, Any], wanted: list[str]) -> None:
    assert problems({"env": [variable]}) == wanted


def test_the_same_variable_twice_is_allowed() -> None:
    assert not problems({"env": [{"name": "A"}, {"name": "A", "value": "2"}]})


@pytest.mark.parametrize(
    ("container", "wanted"),
    [
        ({"readinessProbe": {"httpGet": {"port": "web"}, "successThreshold": 2}}, []),
        ({"livenessProbe": {}}, ["livenessProbe: Required value: must specify a handler type"]),
        (
            {"livenessProbe": {"grpc": {"port": 1}, "successThreshold": 2}},
            ["livenessProbe.successThreshold: Invalid value: 2: must be 1"],
        ),
        (
            {"startupProbe": {"exec": {"command": ["x"]}, "tcpSocket": {"port": 1}}},
            ["startupProbe.tcpSocket: Forbidden: may not specify more than 1 handler type"],
        ),
        (
            {"lifecycle": {"preStop": {"sleep": {"seconds": 31}}}},
            [
                "lifecycle.preStop.sleep: Invalid value: 31: must be non-negative and less than "
                "terminationGracePeriodSeconds (30)"
            ],
        ),
    ],
)
def test_probes_and_hooks_do_one_thing(container: dict[str, Any], wanted: list[str]) -> None:
    assert problems(container) == wanted


def test_init_containers_that_end_have_no_probes() -> None:
    init = {"name": "i", "image": "i", "livenessProbe": {"exec": {"command": ["x"]}}}
    (text,) = problems({}, initContainers=[init])
    assert text.startswith("initContainers[0].livenessProbe: Forbidden")
    assert not problems({}, initContainers=[init | {"restartPolicy": "Always"}])


def test_parts_that_were_made_in_python_are_read_as_strictly() -> None:
    container = Container(name="c", image="i", extra={"env": [{"name": 5}]})
    pod = Pod(metadata=ObjectMeta(name="p", namespace="ns"), spec=PodSpec(containers=(container,)))
    strategy = STRATEGIES[Pod]
    with pytest.raises(DecodeError, match=r"^spec\.containers\[0\]\.env\[0\]\.name: expected str"):
        strategy.validate(strategy.default(pod))


# --- kinds that are only stored -----------------------------------------------------------------


def stored(version: str, kind: str, spec: dict[str, Any]) -> list[str]:
    raw = {"apiVersion": version, "kind": kind, "metadata": {"name": "a"}, "spec": spec}
    return [f"{cause.field}: {cause.message}" for cause in validate_stored(raw)]


def test_services() -> None:
    assert stored("v1", "Service", {}) == ["spec.ports: Required value"]
    assert not stored("v1", "Service", {"clusterIP": "None"})
    assert not stored("v1", "Service", {"type": "ExternalName", "externalName": "example.org"})
    ports = [{"port": 80}, {"port": 80, "name": "web"}]
    assert stored("v1", "Service", {"ports": ports}) == [
        "spec.ports[0].name: Required value",
        'spec.ports[1]: Duplicate value: {"port":80,"protocol":"TCP"}',
    ]


def test_ingresses() -> None:
    backend = {"service": {"name": "web", "port": {}}}
    paths = [{"path": "shop", "pathType": "Prefix", "backend": backend}]
    assert stored("networking.k8s.io/v1", "Ingress", {"rules": [{"http": {"paths": paths}}]}) == [
        'spec.rules[0].http.paths[0].path: Invalid value: "shop": must be an absolute path',
        "spec.rules[0].http.paths[0].backend: Required value: port name or number is required",
    ]


def test_toleration_seconds_needs_no_execute():
    toleration = {"key": "a", "effect": "NoSchedule", "tolerationSeconds": 5}
    with pytest.raises(ValueError, match="NoExecute"):
        cluster_after(pod_with(tolerations=[toleration]), 0)


def test_a_limit_is_the_default_request():
    pod = pod_with()
    pod["spec"]["containers"][0]["resources"] = {"limits": {"cpu": "2"}}
    stored = cluster_after(pod, 0).read("pod/p")["spec"]["containers"][0]
    assert stored["resources"]["requests"] == {"cpu": "2"}


def test_a_windows_user_name_is_checked_but_not_its_format():
    cluster_after(pod_with(securityContext={"windowsOptions": {"runAsUserName": r"a\b\c"}}), 0)
    with pytest.raises(ValueError, match="runAsUserName"):
        cluster_after(pod_with(securityContext={"windowsOptions": {"runAsUserName": ""}}), 0)


def test_a_field_can_have_several_errors():
    with pytest.raises(ValueError) as error:
        cluster_after(pod_with(hostname="_" * 64), 0)
    assert str(error.value).count("spec.hostname") == 2
