"""Manifests with owners, for the controllers that handle every kind."""

from tests.support.manifests import manifest


def with_meta(raw, **fields):
    return raw | {"metadata": raw["metadata"] | fields}


def owned(raw, *owners, **flags):
    refs = [
        {key: (owner | owner["metadata"])[key] for key in ("apiVersion", "kind", "name", "uid")}
        for owner in owners
    ]
    return with_meta(raw, ownerReferences=[ref | flags for ref in refs])


def ingress(name="a"):
    backend = {"service": {"name": "web", "port": {"number": 80}}}
    return manifest("networking.k8s.io/v1", "Ingress", name, spec={"defaultBackend": backend})
