"""Dry runs (``dryRun=All``), which perform the write on a copy of the store."""

from __future__ import annotations

import random
from collections import deque
from dataclasses import replace as changed
from typing import Any

from kcm_lite.api.meta import Object, object_key, replace
from kcm_lite.api.request import Request
from kcm_lite.apiserver.registry import Registry
from kcm_lite.apiserver.server import APIServer, serve
from kcm_lite.apiserver.store import Store, Table


class _Copies(dict[type[Object], Table]):
    """Tables that are copied on first access."""

    def __init__(self, tables: dict[type[Object], Table]) -> None:
        self.tables = tables

    def __missing__(self, kind: type[Object]) -> Table:
        table = self.tables[kind]
        copy = self[kind] = Table(table.resource, deque(maxlen=1), dict(table.objects))
        return copy


def dry_run(server: APIServer, request: Request) -> Any:
    """Return the result of a write without persisting it or changing the ``resourceVersion``."""
    return _with_stored_version(server, request, serve(_scratch_registry(server), request))


def _scratch_registry(server: APIServer) -> Registry:
    """Return a copy of the server's state that has no watchers and no trace."""
    reg = server.registry
    rng = random.Random()
    rng.setstate(reg.rng.getstate())
    store = Store(_Copies(reg.store.tables), reg.store.revision)
    return changed(reg, store=store, trace=None, rng=rng, chains={})


def _with_stored_version(server: APIServer, request: Request, done: Any) -> Any:
    """Replace the resourceVersions in the result of a dry run, which exist only in the copy."""
    if isinstance(done, tuple):
        return tuple(_with_stored_version(server, request, item) for item in done)
    if not isinstance(done, Object) or not done.metadata.name:
        return done
    old = server.store.tables[request.type].objects.get(object_key(done))
    version = old.metadata.resource_version if old is not None else ""
    return replace(done, metadata=replace(done.metadata, resource_version=version))
