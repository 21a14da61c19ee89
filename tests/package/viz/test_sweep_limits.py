"""Sweeps respect the limits of the platform and the container."""

import importlib
from types import SimpleNamespace
from unittest.mock import Mock

import pytest


@pytest.mark.parametrize(
    ("platform", "points", "workers"), [("win32", 200, 61), ("linux", 200, 128), ("linux", 5, 5)]
)
def test_pool_size_on_a_large_machine(platform, points, workers, monkeypatch):
    module, pool = importlib.import_module("kcm_lite.viz.sweep"), Mock()
    monkeypatch.setattr("concurrent.futures.process.ProcessPoolExecutor", pool)
    monkeypatch.setattr(module, "sys", SimpleNamespace(platform=platform, modules={"__main__": 0}))
    monkeypatch.setattr(module, "cores", lambda: 128)
    module._start_pool(dict, [{}] * points)
    assert pool.call_args.args[0] == workers


@pytest.mark.parametrize(
    ("variable", "files", "cores"),
    [
        ("", {}, 24),
        ("1.0", {}, 1),
        ("many", {"cpu.max": "max 100000\n"}, 24),
        ("inf", {"cpu.max": ""}, 24),
        ("4", {"cpu.max": "150000 100000\n"}, 2),
        ("0", {"cpu.max": "6400000 100000\n"}, 24),
        ("", {"cpu/cpu.cfs_quota_us": "50000\n", "cpu/cpu.cfs_period_us": "100000\n"}, 1),
        ("", {"cpu/cpu.cfs_quota_us": "-1\n", "cpu/cpu.cfs_period_us": "100000\n"}, 24),
    ],
)
def test_a_cpu_limit_reduces_the_cores(variable, files, cores, tmp_path, monkeypatch):
    module = importlib.import_module("kcm_lite.viz.sweep")
    (tmp_path / "cpu").mkdir()
    for name, content in files.items():
        (tmp_path / name).write_text(content)
    monkeypatch.setattr(module, "_CGROUP", tmp_path)
    monkeypatch.setattr("os.sched_getaffinity", lambda _: range(24), raising=False)
    monkeypatch.setenv("CPU_LIMIT", variable)
    assert module.cores() == cores
