"""``served()`` reads the server's output and reports its death."""

import os
import signal

import pytest

from kcm_lite.testing.served import served

pytestmark = pytest.mark.slow

NOISY_CRASH = """
import os, signal

def crash(*_):
    print("noise\\n" * 100_000, "last words", flush=True)
    os._exit(3)

signal.signal(signal.SIGUSR1, crash)
"""


def test_a_crash_is_reported_with_the_end_of_a_long_output(tmp_path, monkeypatch):
    (tmp_path / "sitecustomize.py").write_text(NOISY_CRASH)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=os.pathsep)
    with pytest.raises(RuntimeError, match=r"(?s)exit status 3.*last words"), served() as cluster:
        cluster.process.send_signal(signal.SIGUSR1)
        cluster.process.wait(60)


def test_a_deliberate_stop_is_not_an_error(tmp_path):
    with served(kubeconfig=tmp_path / "config") as cluster:
        assert cluster.kubeconfig.exists()
        cluster.process.terminate()
        cluster.process.communicate(timeout=60)
    assert cluster.process.returncode == 0
