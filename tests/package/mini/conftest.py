"""Sandboxes that are closed after the test."""

from contextlib import ExitStack, closing

import pytest

from kcm_lite.mini.manager import run
from kcm_lite.mini.options import new_config
from kcm_lite.sim import Sandbox


@pytest.fixture
def start():
    """Return a function that starts the manager in a new sandbox, and applies manifests at t=0.

    A pod needs one second to start, five more to become ready, and three to stop. The image
    ``app:broken`` never becomes ready. ``pods`` overrides this for the nth pod created, from 1.
    """

    def start(*manifests, pods=None, **options):
        overrides = [{"match": {"image": "app:broken"}, "neverReady": True}]
        overrides += [{"match": {"index": n}, **each} for n, each in (pods or {}).items()]
        profile = {"readyAfter": 5, "terminationGrace": 3, "overrides": overrides}
        sandbox = cleanup.enter_context(closing(Sandbox(profile=profile, **options)))
        sandbox.start(run, new_config("--leader-elect=false", "--kube-api-qps=1000"))
        sandbox.apply(list(manifests))
        return sandbox

    with ExitStack() as cleanup:
        yield start
