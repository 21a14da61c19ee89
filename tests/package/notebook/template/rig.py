"""Call `ensure` next to other clients, with a cache that is updated only on request."""

import functools
import importlib
import inspect
from collections import defaultdict
from types import SimpleNamespace

from kcm_lite.notebook.package import loading, toolkit


def loaded_names():
    """Return the names in the package that is loaded, and in its toolkit."""
    names = {}
    for module in toolkit.sources().keys() - {"monitoring"}:  # its metrics can be defined only once
        names |= vars(importlib.import_module(f"{loading.NAME}.{module}"))
    return SimpleNamespace(**names | loading.current)


class Rig:
    """An operator whose one object, a ServiceAccount, owns children named ``child``."""

    def __init__(self, reader, connection, namespace):
        self.reader, self.connection, self.namespace = reader, connection, namespace
        self.other, self.skipped = reader.Client(connection), 0
        self.key, self.sent = f"{namespace}/child", []

    def now(self):
        return self.connection.now() + self.skipped

    async def start(self):
        await self.other.create("Namespace", {"metadata": {"name": self.namespace}})
        metadata = {"namespace": self.namespace, "name": "owner"}
        self.owner = await self.other.create("ServiceAccount", {"metadata": metadata})
        self.restart()

    def restart(self):
        reader = self.reader
        informers = defaultdict(lambda: reader.FilteredInformer(reader.MANAGED_BY))
        self.controller = reader.Controller(reader.Client(self), informers, "ServiceAccount", None)
        informers["ServiceAccount"].store(reader.key_of(self.owner), self.owner)

    async def request(self, method, path, body):
        self.sent.append(method)
        return await self.connection.request(method, path, body)

    def child(self, kind, owned=True, metadata=None, **content):
        metadata = {"namespace": self.namespace, "name": "child", **(metadata or {})}
        if owned:
            metadata["ownerReferences"] = [self.reader.owner_reference(self.owner)]
        return {"kind": kind, "metadata": metadata, **content}

    async def read(self, kind):
        with self.reader.ignoring("NotFound"):
            return await self.other.get(kind, self.key)

    async def edit(self, kind, patch, suffix=""):
        path = f"{self.other.path(kind, self.key)}{suffix}?fieldManager=other"
        return await self.other.send("PATCH", path, patch)

    async def refresh(self, kind):
        informer, live = self.controller.informers[kind], await self.read(kind)
        matches = live and informer.labels.items() <= live["metadata"].get("labels", {}).items()
        informer.store(self.key, live if matches else None)

    async def sync(self, desired, exact=False):
        """Sync until that sends no request, which may take one retry. Return the stored object."""
        for _ in range(3):
            await self.refresh(desired["kind"])
            before = len(self.sent)
            with self.reader.ignoring("Conflict"):
                await self.reader.ensure(self.controller, desired, exact)
            if len(self.sent) == before:
                return await self.read(desired["kind"])
        raise AssertionError(f"ensure keeps sending requests: {self.sent}")


def with_rig(story):
    """Make a test for each server from ``story(rig, **parameters)``."""

    @functools.wraps(story)
    def test(on_server, reader, **parameters):
        async def run(connection, namespace):
            await (rig := Rig(reader, connection, namespace)).start()
            await story(rig, **parameters)

        on_server(run)

    names = ["on_server", "reader", *list(inspect.signature(story).parameters)[1:]]
    kind = inspect.Parameter.POSITIONAL_OR_KEYWORD
    test.__signature__ = inspect.Signature([inspect.Parameter(name, kind) for name in names])
    return test


def deployment_spec(container=None, **spec):
    labels = {"app": "web"}
    containers = [{"name": "app", "image": "app:1", **(container or {})}]
    template = {"metadata": {"labels": labels}, "spec": {"containers": containers}}
    return {"selector": {"matchLabels": labels}, "template": template, **spec}


ROLE = {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "view"}
