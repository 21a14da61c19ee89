"""Sweeps respect the size limit of process pools on Windows."""

import importlib
from types import SimpleNamespace
from unittest.mock import Mock

import pytest


@pytest.mark.parametrize(("platform", "workers"), [("win32", 61), ("linux", 128)])
def test_pool_size_on_a_large_machine(platform, workers, monkeypatch):
    module, pool = importlib.import_module("kcm_lite.viz.sweep"), Mock()
    monkeypatch.setattr("concurrent.futures.process.ProcessPoolExecutor", pool)
    monkeypatch.setattr(module, "sys", SimpleNamespace(platform=platform, modules={"__main__": 0}))
    monkeypatch.setattr(module, "cores", lambda: 128)
    module._started(dict, {})
    assert pool.call_args.args[0] == workers
