"""Manifests of volumes, claims, classes and the pods that use them."""

DRIVER = "disk.example.com"


def volume(name="pv", size="1Gi", modes=("ReadWriteOnce",), *, meta=None, **spec):
    source = {"csi": {"driver": DRIVER, "volumeHandle": name}}
    spec = {"capacity": {"storage": size}, "accessModes": list(modes)} | source | spec
    return {
        "apiVersion": "v1",
        "kind": "PersistentVolume",
        "metadata": {"name": name} | (meta or {}),
        "spec": {key: value for key, value in spec.items() if value is not None},
    }


def claim(name="data", size="1Gi", modes=("ReadWriteOnce",), *, meta=None, **spec):
    return {
        "apiVersion": "v1",
        "kind": "PersistentVolumeClaim",
        "metadata": {"name": name, "namespace": "default"} | (meta or {}),
        "spec": {"accessModes": list(modes), "resources": {"requests": {"storage": size}}} | spec,
    }


def storage_class(name="fast", provisioner=DRIVER, *, default=False, **fields):
    annotations = {"storageclass.kubernetes.io/is-default-class": "true"} if default else {}
    return {
        "apiVersion": "storage.k8s.io/v1",
        "kind": "StorageClass",
        "metadata": {"name": name, "annotations": annotations},
        "provisioner": provisioner,
    } | fields


def consumer(name="app", claim="data", *, meta=None, **spec):
    volumes = [{"name": "v", "persistentVolumeClaim": {"claimName": claim}}]
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": name, "namespace": "default"} | (meta or {}),
        "spec": {"containers": [{"name": "c", "image": "app:1"}], "volumes": volumes} | spec,
    }


def in_zone(zone):
    """A volume's ``nodeAffinity``."""
    expression = {"key": "zone", "operator": "In", "values": [zone]}
    return {"required": {"nodeSelectorTerms": [{"matchExpressions": [expression]}]}}


def with_ephemeral_volume(name="app", **spec):
    template = {"metadata": {"labels": {"a": "b"}}, "spec": claim(storageClassName="")["spec"]}
    volumes = [{"name": "scratch", "ephemeral": {"volumeClaimTemplate": template}}]
    return consumer(name, volumes=volumes, **spec)
