"""Builders for small, valid manifests."""

CONTAINER = {"name": "app", "image": "app:1"}


def manifest(api_version, kind, name="a", **fields):
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, **fields}


def config_map(name="a", **data):
    return manifest("v1", "ConfigMap", name, data=data)


def pod(**spec):
    """A pod on a node that does not exist, so that no scheduler or kubelet changes it."""
    return manifest("v1", "Pod", spec={"nodeName": "absent", "containers": [CONTAINER], **spec})


def workload(kind, **spec):
    labels = {"app": kind.lower()}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [CONTAINER]}}
    spec = {"selector": {"matchLabels": labels}, "template": template, **spec}
    return manifest("apps/v1", kind, spec=spec)


def crd(prefix, schema, **version):
    """Define the kind Widget in the group ``<prefix>.example.com``."""
    schema = {"openAPIV3Schema": {"type": "object", **schema}}
    spec = {
        "group": f"{prefix}.example.com",
        "scope": "Namespaced",
        "names": {"kind": "Widget", "plural": "widgets"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema, **version}],
    }
    name = f"widgets.{spec['group']}"
    return manifest("apiextensions.k8s.io/v1", "CustomResourceDefinition", name, spec=spec)


def widget(prefix, name="a", **fields):
    return manifest(f"{prefix}.example.com/v1", "Widget", name, **fields)
