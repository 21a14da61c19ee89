"""Store objects in the API server even though no simulated controller manages their kind."""

from __future__ import annotations

from kcm_lite.api._conversion import to_storage_version
from kcm_lite.api.core import Namespace
from kcm_lite.api.errors import NotFound, StatusError
from kcm_lite.api.meta import Object, ObjectMeta, replace
from kcm_lite.api.serial import decode
from kcm_lite.apiserver.quiet import quiet
from kcm_lite.apiserver.server import APIServer
from kcm_lite.sim.input.manifests import Inert


def store(server: APIServer, inert: Inert) -> Object | None:
    """Create an object, or replace the existing object with the same name.

    Returns:
        The stored object, or None if the API server does not know its kind or rejects it.
    """
    resource = server.kinds.find(inert.api_version, inert.kind)
    if resource is None or not inert.raw.get("metadata", {}).get("name"):
        return None
    where = inert.namespace if resource.namespaced else ""
    try:
        obj = decode(to_storage_version(resource, inert.api_version, inert.raw), resource.type)
        meta = replace(obj.metadata, namespace=where, resource_version="", uid="")
        obj = replace(obj, metadata=meta)
        with quiet(server):
            _ensure(server, where)
            server.kinds.add(resource)
            try:
                server.get(resource.type, where, inert.name)
            except NotFound:
                return server.create(obj)
            return server.update(obj)
    except StatusError:
        return None


def _ensure(server: APIServer, namespace: str) -> None:
    if namespace and namespace not in server.store.tables[Namespace].objects:
        server.create(Namespace(metadata=ObjectMeta(name=namespace)))
