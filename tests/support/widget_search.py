"""Search an operator that consists of one sync function on the small manager."""

import json
from unittest.mock import patch

import pytest

from kcm_lite.mini.client import API_VERSIONS, ignoring
from kcm_lite.mini.controller import Controller
from kcm_lite.mini.manager import run
from kcm_lite.mini.options import new_config
from kcm_lite.testing import assert_fault_tolerant
from tests.support.manifests import crd, widget

CRD = json.dumps(crd("a", {"x-kubernetes-preserve-unknown-fields": True}))
CREATE = json.dumps(widget("a", spec={"image": "app:1"}))
KEY = "default/a"
VERSIONS = {
    "Widget": "a.example.com/v1",
    "ServiceAccount": "v1",
    "NetworkPolicy": "networking.k8s.io/v1",
}


def change(cluster):
    cluster.patch("widget/a", {"spec": {"image": "app:2"}})


def delete(cluster):
    cluster.delete("widget/a")


async def create(controller, kind, name, **content):
    """Return the new object, or None if it already exists."""
    with ignoring("AlreadyExists"):
        metadata = {"namespace": "default", "generateName" if name[-1] == "-" else "name": name}
        return await controller.client.create(kind, {"metadata": metadata, **content})


def search(sync, workload=(CREATE,), **options):
    """Search a controller that calls ``sync(controller, widget)``, and return the summary."""

    async def sync_key(controller, key):
        if cached := controller.cache.get(key):
            await sync(controller, cached)

    def build(client, informers):
        return Controller(client, informers, "Widget", sync_key)

    return search_controller(build, workload, **options)


def search_controller(build, workload, *, leader_elect=False, setup=(), **options):
    config = new_config(f"--leader-elect={str(leader_elect).lower()}", known={"widget": build})
    with patch.dict(API_VERSIONS, VERSIONS):
        return assert_fault_tolerant(
            lambda connection: run(connection, config), workload, setup=[CRD, *setup], **options
        )


def report(*arguments, **options):
    with pytest.raises(AssertionError) as caught:
        search(*arguments, **options)
    return str(caught.value)
