"""A run that is interrupted at any point leaves a cluster that can be read, but not run."""

import gc
import inspect
import sys

import pytest

from tests.support.library import WEB, new_cluster, web


def interrupt(run, calls):
    """Raise what Ctrl-C would, when ``run`` has called this many of the package's functions."""

    def count(frame, event, arg):
        nonlocal calls
        if frame.f_globals.get("__name__", "").startswith("kcm_lite."):
            calls -= 1
            if calls < 0 and not frame.f_code.co_flags & inspect.CO_GENERATOR:
                raise KeyboardInterrupt

    previous = sys.gettrace()
    sys.settrace(count)
    try:
        with pytest.raises(KeyboardInterrupt):
            run()
    finally:
        sys.settrace(previous)


@pytest.mark.slow
@pytest.mark.filterwarnings("error::pytest.PytestUnraisableExceptionWarning")
@pytest.mark.parametrize("calls", [5_000, 7_001, 9_002, 11_003])
@pytest.mark.parametrize("manager", ["full", "small"])
def test_an_interrupted_cluster_can_only_be_read(manager, calls, caplog):
    with new_cluster(web(20), manager) as cluster:
        interrupt(lambda: cluster.wait(WEB) if calls % 2 else cluster.run_for(60), calls)
        runs = [lambda: cluster.run_for(1), lambda: cluster.wait(WEB, timeout=0)]
        if manager == "small":
            runs.append(lambda: cluster.call(lambda c: c.request("GET", "/api/v1/pods")))
        for run in runs:
            with pytest.raises(RuntimeError, match=r"^.* KeyboardInterrupt .* a new cluster$"):
                run()
        assert cluster.read(WEB)["spec"]["replicas"] == 20
        assert "Deployment/web" in str(cluster.timeline())
    gc.collect()
    assert not caplog.records
