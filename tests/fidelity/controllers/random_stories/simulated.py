"""Play stories in the simulator, under one of our managers."""

from contextlib import closing
from unittest.mock import patch

from kcm_lite.mini import job
from kcm_lite.mini.manager import run
from kcm_lite.mini.options import new_config
from kcm_lite.sim import Sandbox
from tests.fidelity.controllers.managers import MINI
from tests.fidelity.controllers.random_stories.steps import LISTS, play, read
from tests.support.controlplane import ABSENT_COMPONENTS

RELEASE = "1.34"  # that of the recordings


class _ControlPlane(Sandbox):
    _disabled = ABSENT_COMPONENTS


def play_simulated(stories, manager):
    """Return a run of each story."""
    controllers = ["garbage-collector"]
    if manager != MINI:
        controllers += ["replicaset", "deployment", "job"]
    sandbox = _ControlPlane(nodes=0, controllers=controllers, release=RELEASE, detail=False)
    lists = LISTS | {"events": "/api/v1/events"} if manager == MINI else LISTS

    def send(method, path, body):
        response = sandbox.call(lambda connection: connection.request(method, path, body))
        assert response.get("status") != "Failure" or response["code"] == 404, response
        return response

    def settle():
        sandbox.run_for(5)
        return read(send, lists)

    with closing(sandbox), patch.object(job, "BACKOFF_BASE", 0):
        if manager == MINI:
            sandbox.start(run, new_config("--leader-elect=false", "--kube-api-qps=10000"))
        return play(stories, send, settle)
