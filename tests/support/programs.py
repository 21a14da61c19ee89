"""Find the external programs that some tests need, such as kubectl and etcd.

A test is skipped if its program is missing. CI sets ``KCM_LITE_REQUIRE_PROGRAMS=1``, which turns
those skips into failures.
"""

import os
import re
import shutil
import subprocess
from functools import cache
from pathlib import Path
from typing import NoReturn

import pytest

CONDA_PACKAGES = {
    "etcd": "etcd",
    "git": "git",
    "helm": "kubernetes-helm",
    "kube-apiserver": "kubernetes-server",
    "kube-controller-manager": "kubernetes-server",
    "kube-scheduler": "kubernetes-server",
    "kubectl": "kubernetes-client",
    "kubelet": "kubernetes-server",
    "node": "nodejs",
}

CHROMIUM_NAMES = [
    "chromium-headless-shell",  # the fastest, because it builds no browser window for each test
    "chromium",
    "chromium-browser",
    "google-chrome",
    "google-chrome-stable",
    "chrome",
]

# The oldest usable version, and the arguments that print the version without contacting a cluster.
MINIMUM_VERSIONS = {
    "helm": ((3, 7), ["version", "--short"]),  # helm uninstall --wait
    "kubectl": ((1, 33), ["version", "--client"]),  # kubectl wait --for=create with a selector
    "node": ((26, 0), ["--version"]),
}


def require(name: str) -> Path:
    """Return the path of a program on PATH, or skip the test if it is missing or too old."""
    hint = f"install the conda-forge package {CONDA_PACKAGES[name]} (see tests/README.md)"
    path = shutil.which(name)
    if path is None:
        unavailable(f"{name} is not on PATH; {hint}")
    if name in MINIMUM_VERSIONS:
        (major, minor), arguments = MINIMUM_VERSIONS[name]
        if _version(path, *arguments) < (major, minor):
            unavailable(f"{path} is not version {major}.{minor} or later; {hint}")
    return Path(path).absolute()


def chromium() -> Path:
    """Return the browser that ``KCM_LITE_CHROMIUM`` names, or else Chromium or Chrome on PATH."""
    if setting := os.environ.get("KCM_LITE_CHROMIUM"):
        if path := shutil.which(setting):
            return Path(path).absolute()
        pytest.fail(f"KCM_LITE_CHROMIUM={setting} is not an executable file", pytrace=False)
    for name in CHROMIUM_NAMES:
        if path := shutil.which(name):
            return Path(path).absolute()
    unavailable("Chromium is not on PATH; install it, or set KCM_LITE_CHROMIUM to its path")


def unavailable(reason: str) -> NoReturn:
    """Skip the current test, or fail it if programs are required."""
    if os.environ.get("KCM_LITE_REQUIRE_PROGRAMS") == "1":
        pytest.fail(reason, pytrace=False)
    pytest.skip(reason)


@cache
def _version(*command: str) -> tuple[int, int]:
    # Helm 2 and some kubectl wrappers ask the current cluster for its version.
    env = {**os.environ, "KUBECONFIG": os.devnull}
    output = subprocess.run(command, env=env, capture_output=True, timeout=60).stdout
    match = re.search(rb"v(\d+)\.(\d+)", output)
    return (int(match[1]), int(match[2])) if match else (0, 0)
