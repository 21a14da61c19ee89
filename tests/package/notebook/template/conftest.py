"""The reader's package with its toolkit, and three API servers for it."""

import itertools
from contextlib import closing

import pytest

from kcm_lite.notebook.package import loading
from kcm_lite.sim import Sandbox
from kcm_lite.testing.served import served
from kcm_lite.workbook.cells import read_cells
from tests.package.notebook.template.rig import loaded_names
from tests.support.controlplane import ABSENT_COMPONENTS
from tests.support.loops import run_and_disconnect

NUMBERS = itertools.count()


@pytest.fixture(scope="module")
def reader():
    """The names in the reader's package."""
    with loading.loaded(read_cells()):
        loading.current["API_VERSIONS"].update(
            Tenancy="example.com/v1",
            NetworkPolicy="networking.k8s.io/v1",
            RoleBinding="rbac.authorization.k8s.io/v1",
            PersistentVolumeClaim="v1",
            ClusterRole="rbac.authorization.k8s.io/v1",
            CronJob="batch/v1",
            StatefulSet="apps/v1",
            HorizontalPodAutoscaler="autoscaling/v2",
            PodDisruptionBudget="policy/v1",
            ServiceAccount="v1",
            StorageClass="storage.k8s.io/v1",
        )
        yield loaded_names()


@pytest.fixture(scope="module")
def serve():
    with served(controllers="-*", nodes=0, disable=ABSENT_COMPONENTS) as cluster:
        yield cluster


@pytest.fixture(
    params=[
        "sandbox",
        pytest.param("serve", marks=[pytest.mark.slow, pytest.mark.full]),
        pytest.param("control_plane", marks=pytest.mark.slow),
    ]
)
def on_server(request, reader):
    """Run ``story(connection, namespace)`` against a server that has no controllers."""
    namespace = f"operator-{next(NUMBERS)}"
    if request.param == "sandbox":
        with closing(Sandbox(controllers=[])) as sandbox:
            yield lambda story: sandbox.call(story, namespace)
        return
    kubeconfig = request.getfixturevalue(request.param).kubeconfig

    async def over_http(story):
        connection = reader.connect(kubeconfig)
        async with connection.session:
            await story(connection, namespace)

    yield lambda story: run_and_disconnect(over_http(story))
