"""Write an object with server-side apply, as Helm 4 does."""

from collections.abc import Mapping
from functools import partial
from typing import Any

from kcm_lite.api.kinds.conversion import from_old_version
from kcm_lite.api.meta import Object
from kcm_lite.apiserver.apply.check import repeated_items
from kcm_lite.apiserver.apply.fieldmanager import root_of, specified_fields
from kcm_lite.apiserver.server import APIServer
from kcm_lite.sim.apply import configuration
from kcm_lite.sim.engine.engine import Engine
from kcm_lite.sim.manifests.reading import Loaded

type Manifest = Mapping[str, Any]


def apply_on_server(
    cluster: Engine, obj: Loaded, manifest: Manifest, **options: Any
) -> Object | None:
    """Apply the fields of a manifest as the manager ``helm``. ``options`` are a request's fields.

    Raises:
        StatusError: The API server rejected the object.
    """
    return cluster.put_with(obj, manifest, partial(_send, **options))


def _send(server: APIServer, obj: Object, manifest: Manifest | None, **options: Any) -> Object:
    meta, written = obj.metadata, from_old_version(manifest or {})
    options["api_version"] = written.get("apiVersion", "")
    if not meta.name:
        return server.create(obj, **options)
    body = specified_fields(configuration(obj, written), written)
    options |= {"patch_type": "apply", "field_manager": "helm"}
    return server.patch(type(obj), meta.namespace, meta.name, body, **options)


def why_not_on_server(obj: Loaded, manifest: Manifest) -> str:
    """Return why only a client-side apply accepts a valid manifest, or an empty string."""
    errors = repeated_items(manifest, root_of(type(obj))) if isinstance(obj, Object) else []
    return next(iter(errors), "")
